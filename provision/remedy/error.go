package remedy

import (
	"slices"
	"strings"
)

// Explainer is an error that consists of problems.
type Explainer interface {
	error
	// Explain returns at least one problem.
	Explain() Problems
}

// Error is an error with the steps that resolve it.
type Error struct {
	Err    error
	Remedy Steps
	Repair *Repair // nil unless doctor can list the remedy as a step
}

// With returns err with the steps that resolve it.
func With(err error, steps Steps) error { return &Error{Err: err, Remedy: steps} }

// Error returns the text of the error followed by the steps.
func (e *Error) Error() string { return Problem{Cause: e.Err.Error(), Steps: e.Remedy}.String() }

func (e *Error) Unwrap() error { return e.Err }

// Explain adds the steps to the last problem of the error.
func (e *Error) Explain() Problems {
	problems := slices.Clone(Explain(e.Err))
	last := len(problems) - 1
	problems[last] = problems[last].With(e.Remedy)
	return problems
}

// Explain returns the problems of an error: at least one, unless err is nil. Errors that errors.Join has combined are
// separate problems. The text that a wrapper puts before an error becomes the context of its first problem.
//
// Steps come only from an Explainer in the tree of err. A wrapper that rewrites the text must be an Explainer itself.
func Explain(err error) Problems {
	var wrapped []error
	switch err := err.(type) {
	case nil:
		return nil
	case Explainer:
		return err.Explain()
	case interface{ Unwrap() error }:
		wrapped = []error{err.Unwrap()}
	case interface{ Unwrap() []error }:
		wrapped = err.Unwrap()
	}
	var out Problems
	rest := err.Error()
	for _, inner := range wrapped {
		if inner == nil {
			continue
		}
		if before, after, found := strings.Cut(rest, inner.Error()); found {
			out, rest = out.continued(before, Explain(inner)), after
		}
	}
	if len(out) == 0 {
		return Problems{{Cause: rest}}
	}
	out[len(out)-1].Cause += rest
	return out
}

// continued appends problems that follow the text in an error. They start a new problem if the text ends its line.
func (ps Problems) continued(text string, next Problems) Problems {
	line, endsLine := strings.CutSuffix(text, "\n")
	last := len(ps) - 1
	switch {
	case len(next) == 0:
	case last < 0 && endsLine && len(next) > 1:
		ps = Problems{{Cause: line}}
	case last < 0:
		next = slices.Clone(next)
		next[0].Context = text + next[0].Context
	case endsLine:
		ps[last].Cause += line
	default:
		ps[last].Cause += text + next[0].Statement()
		ps[last], next = ps[last].With(next[0].Steps), next[1:]
	}
	return append(ps, next...)
}

// Headline returns the headline of the first problem of an error.
func Headline(err error) string { return Explain(err)[0].Headline() }

// Reword returns an error that shows the problems in place of err. It wraps err, and therefore has its exit code.
func Reword(err error, problems Problems) error { return &rewordedError{problems, err} }

type rewordedError struct {
	Problems
	original error
}

func (e *rewordedError) Unwrap() error { return e.original }
