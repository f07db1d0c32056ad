package remedy

import (
	"fmt"
	"strings"
)

// Problem is something that the operator should know, with the steps that resolve it.
type Problem struct {
	Code    string // the name of the check that found it; may be empty
	Host    string // may be empty
	Context string // what wrapping errors have put before the cause
	Cause   string // The lines after the first are details, such as the output of a program.
	Steps   Steps
}

// Problemf returns a problem whose cause is formatted as by fmt.Sprintf.
func Problemf(format string, args ...any) Problem {
	return Problem{Cause: fmt.Sprintf(format, args...)}
}

// With returns the problem with further steps.
func (p Problem) With(steps Steps) Problem {
	p.Steps = Join(p.Steps, steps)
	return p
}

// Statement returns the cause in its context.
func (p Problem) Statement() string { return p.Context + p.Cause }

// Headline returns the statement without its details. A first line that ends with a colon keeps the next line.
func (p Problem) Headline() string {
	line, _, _ := strings.Cut(strings.ReplaceAll(strings.TrimSpace(p.Statement()), ":\n", ": "), "\n")
	return line
}

// Map applies a filter to all text of the problem. The filter sees the context and the cause as one text.
func (p Problem) Map(filter func(string) string) Problem {
	p.Context, p.Cause, p.Steps = "", filter(p.Statement()), p.Steps.Map(filter)
	return p
}

// String returns the statement followed by the steps, for logs and the text fields of JSON.
func (p Problem) String() string {
	if len(p.Steps) == 0 {
		return p.Statement()
	}
	return p.Statement() + "; " + p.Steps.String()
}

// IsZero reports whether there is no problem.
func (p Problem) IsZero() bool { return p.Statement() == "" }

// MarshalText encodes the problem as String does.
func (p Problem) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText decodes text as a cause without steps.
func (p *Problem) UnmarshalText(text []byte) error {
	*p = Problem{Cause: string(text)}
	return nil
}

// Problems is a list of problems. It is also an error.
type Problems []Problem

// Notes returns a problem without steps for each text.
func Notes(texts ...string) Problems {
	var out Problems
	for _, text := range texts {
		out = append(out, Problem{Cause: text})
	}
	return out
}

// Error returns one problem on each line.
func (ps Problems) Error() string { return strings.Join(ps.Strings(), "\n") }

// Explain implements Explainer.
func (ps Problems) Explain() Problems { return ps }

// Strings returns the text of each problem.
func (ps Problems) Strings() []string {
	var out []string
	for _, p := range ps {
		out = append(out, p.String())
	}
	return out
}

// Map applies a filter to each problem.
func (ps Problems) Map(filter func(string) string) Problems {
	var out Problems
	for _, p := range ps {
		out = append(out, p.Map(filter))
	}
	return out
}

// Merge returns one problem with the statements and the steps of all.
func (ps Problems) Merge() Problem {
	var statements []string
	var steps Steps
	for _, p := range ps {
		statements, steps = append(statements, p.Statement()), Join(steps, p.Steps)
	}
	return Problem{Cause: strings.Join(statements, "\n"), Steps: steps}
}
