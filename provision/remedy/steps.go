// Package remedy describes problems and the steps that resolve them.
//
// A command is a list of words in a Step. No text is searched for commands, so the output of a host or an API cannot become one.
package remedy

import (
	"fmt"
	"slices"
	"strings"
)

// Step is one action of a remedy.
type Step struct {
	Action  string  // one line, without a capital or a full stop
	Command Command // empty for a manual step
}

// Steps is a remedy. Its methods return a copy.
type Steps []Step

// Do returns one step, whose action is formatted as by fmt.Sprintf.
func Do(format string, args ...any) Steps {
	return Steps{{Action: fmt.Sprintf(format, args...)}}
}

// Then appends a step, whose action is formatted as by fmt.Sprintf.
func (s Steps) Then(format string, args ...any) Steps { return Join(s, Do(format, args...)) }

// Join concatenates remedies.
func Join(remedies ...Steps) Steps { return slices.Concat(remedies...) }

// Or returns the fallback if there are no steps.
func (s Steps) Or(fallback Steps) Steps {
	if len(s) == 0 {
		return fallback
	}
	return s
}

// Run sets the command of the last step, and adds a step if there is none.
func (s Steps) Run(command ...string) Steps {
	out := slices.Clone(s)
	if len(out) == 0 {
		out = Do("run")
	}
	out[len(out)-1].Command = command
	return out
}

// Args appends arguments to the command of the last step.
func (s Steps) Args(args ...string) Steps {
	return s.Run(slices.Concat(s[len(s)-1].Command, args)...)
}

// RunScript sets the command of the last step to a shell script, as Script does.
func (s Steps) RunScript(script string, words ...string) Steps {
	return s.Run(Script(script, words...)...)
}

// After puts an introduction, such as "otherwise ", before the action of the first step.
func (s Steps) After(introduction string) Steps {
	out := slices.Clone(s)
	if len(out) > 0 {
		out[0].Action = introduction + out[0].Action
	}
	return out
}

// Map applies a filter to each action and to each word of the commands.
func (s Steps) Map(filter func(string) string) Steps {
	var out Steps
	for _, step := range s {
		filtered := Step{Action: filter(step.Action)}
		for _, word := range step.Command {
			filtered.Command = append(filtered.Command, filter(word))
		}
		out = append(out, filtered)
	}
	return out
}

// Equal reports whether both remedies have the same actions and commands.
func (s Steps) Equal(other Steps) bool {
	return slices.EqualFunc(s, other, func(a, b Step) bool { return a.Action == b.Action && slices.Equal(a.Command, b.Command) })
}

// String returns the steps on one line, for logs and the text fields of JSON.
func (s Steps) String() string {
	clauses := make([]string, len(s))
	for i, step := range s {
		clauses[i] = step.Action
		if len(step.Command) > 0 {
			clauses[i] += ": " + step.Command.String()
		}
	}
	return strings.Join(clauses, "; ")
}

// MarshalText encodes the steps as one line.
func (s Steps) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText decodes a line as one manual step.
func (s *Steps) UnmarshalText(line []byte) error {
	*s = nil
	if len(line) > 0 {
		*s = Steps{{Action: string(line)}}
	}
	return nil
}
