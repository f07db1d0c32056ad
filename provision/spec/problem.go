package spec

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// Problem is one thing that is wrong in a spec file.
type Problem struct {
	// File is the base that has the problem; empty for the spec file itself.
	File string `json:"file,omitempty"`
	// Line and Column say where, from 1; 0 when the file has no such place.
	Line   int `json:"line"`
	Column int `json:"column"`
	// Field is the full path, such as spec.controlPlane.hosts[0].name; empty for the file as a whole.
	Field string `json:"field"`
	// Message says what is wrong.
	Message string `json:"message"`
	// Suggestion says what to write instead; may be empty.
	Suggestion remedy.Steps `json:"suggestion,omitempty"`
	// BlocksUp is set for a warning about a value that cannot work as written. It fails spec validate and blocks up, but no recovery.
	BlocksUp bool `json:"-"`
	// Check is set for a warning that a plan reports under a dedicated check.
	Check string `json:"-"`
}

// Unworkable returns the warnings that block up as an *Error, or nil.
func (c *Cluster) Unworkable() error {
	problems := slices.DeleteFunc(slices.Clone(c.Warnings), func(p Problem) bool { return !p.BlocksUp })
	if len(problems) == 0 {
		return nil
	}
	return &Error{Path: c.File, Problems: problems}
}

// String returns the problem without its position.
func (p Problem) String() string { return p.explain("").String() }

func (p Problem) explain(position string) remedy.Problem {
	if p.Field != "" {
		position += p.Field + ": "
	}
	return remedy.Problem{Context: position, Cause: p.Message, Steps: p.Suggestion}
}

// Error is everything that is wrong in one spec file, sorted by line.
type Error struct {
	Path     string
	Problems []Problem

	cluster     *Cluster // the decoded spec, if only its validation failed
	emptyScopes []emptyScope
}

// maxListedProblems is how many problems the text of an Error has.
const maxListedProblems = 100

// Error has one line per problem: file:line: field: message; suggestion.
func (e *Error) Error() string { return e.Explain().Error() }

// Explain implements remedy.Explainer.
func (e *Error) Explain() (out remedy.Problems) {
	for _, p := range e.Problems[:min(len(e.Problems), maxListedProblems)] {
		out = append(out, p.explain(fmt.Sprintf("%s:%d: ", cmp.Or(p.File, e.Path), max(p.Line, 1))))
	}
	if len(e.Problems) > len(out) {
		out = append(out, remedy.Problemf("%s: only the first %d of %d problems are listed", e.Path, len(out), len(e.Problems)))
	}
	return out
}

// ExitCode is the process's exit code for a spec that is wrong.
func (e *Error) ExitCode() int { return 3 }

// ReadError says that there is no spec file, or that nobody may read it.
type ReadError struct{ Err error }

func (e *ReadError) Error() string { return "cannot read the spec: " + e.Err.Error() }
func (e *ReadError) Unwrap() error { return e.Err }

// ExitCode is the process's exit code for a spec that cannot be read.
func (e *ReadError) ExitCode() int { return 3 }

// sortProblems orders by place, then field, then text, and drops repetitions, which aliases make.
func sortProblems(problems []Problem) []Problem {
	slices.SortFunc(problems, func(a, b Problem) int {
		return cmp.Or(
			strings.Compare(a.File, b.File),
			cmp.Compare(a.Line, b.Line),
			cmp.Compare(a.Column, b.Column),
			strings.Compare(a.Field, b.Field),
			strings.Compare(a.Message, b.Message),
			cmp.Compare(a.Suggestion.String(), b.Suggestion.String()))
	})
	return slices.CompactFunc(problems, func(a, b Problem) bool { return reflect.DeepEqual(a, b) })
}

// suggestField says what the unknown field name probably is: a neighbour's misspelling first,
// then a field of another object, then whatever comes near.
func suggestField(name, from string, here []fieldInfo, homes map[string][]string) remedy.Steps {
	if from == "spec.controlPlane.taints" {
		return remedy.Do("to keep workloads off the control planes or to allow them there, set spec.controlPlane.schedulable")
	}
	var names []string
	for _, f := range here {
		names = append(names, f.name)
	}
	if near, d := nearest(name, names); d <= 1 {
		return remedy.Do("did you mean %s?", near)
	}
	if at := closest(homes[name], from); len(at) > 0 {
		return elsewhere(name, at)
	}
	if near, d := nearest(name, names); d <= max(2, len(name)/3) {
		return remedy.Do("did you mean %s?", near)
	}
	if near, d := nearest(name, slices.Sorted(maps.Keys(homes))); d <= 2 && d < len(name)-1 && len(closest(homes[near], from)) > 0 {
		return elsewhere(near, closest(homes[near], from))
	}
	return remedy.Do("valid fields: %s", strings.Join(names, ", "))
}

// closest orders the places of a field for a suggestion at the path from. Inside a provider, only its own places count if
// it has any. The places for the same role come first.
func closest(homes []string, from string) []string {
	parts := strings.SplitN(from, ".", 4)
	if len(parts) < 4 || parts[1] != "provider" {
		return homes
	}
	provider := strings.Join(parts[:3], ".")
	own := slices.DeleteFunc(slices.Clone(homes), func(h string) bool { return !strings.HasPrefix(h+".", provider+".") })
	if len(own) == 0 {
		return slices.DeleteFunc(slices.Clone(homes), func(h string) bool { return strings.HasPrefix(h, "spec.provider.") })
	}
	role := func(path string) string {
		first, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(path, provider), "."), ".")
		first, _, _ = strings.Cut(first, "[")
		return strings.Replace(first, "pools", "workers", 1)
	}
	same := slices.DeleteFunc(slices.Clone(own), func(h string) bool { return role(h) != role(from) })
	if len(same) == 0 {
		return own
	}
	return append(same, slices.DeleteFunc(own, func(h string) bool { return h != provider })...)
}

// elsewhere names the places where a field belongs, without those below the top level of the spec that have one of the
// same name for a part of theirs.
func elsewhere(name string, homes []string) remedy.Steps {
	var places []string
	for _, h := range homes {
		if h != "spec" && slices.Contains(homes, "spec") {
			continue
		}
		if h == "" {
			h = "the top level"
		}
		places = append(places, h)
	}
	const most = 3
	if len(places) > most {
		places = append(places[:most-1], fmt.Sprintf("%d other places", len(places)-most+1))
	}
	return remedy.Do("did you mean %s under %s?", name, strings.Join(places, " or "))
}

// suggestValue says which allowed value was probably meant, or lists all.
func suggestValue(got string, allowed []string) remedy.Steps {
	if near, d := nearest(got, allowed); d <= 2 && d < len(got) {
		return remedy.Do("did you mean %s?", near)
	}
	return nil
}

// nearest gives the candidate with the fewest edits from name and how many those are; upper and
// lower case count as equal.
func nearest(name string, candidates []string) (string, int) {
	best, distance := "", 1<<30
	for _, c := range candidates {
		if d := edits(strings.ToLower(name), strings.ToLower(c)); d < distance {
			best, distance = c, d
		}
	}
	return best, distance
}

// edits counts insertions, deletions, substitutions and swaps of neighbours that turn a into b
// (optimal string alignment distance). Names longer than 64 bytes are near nothing.
func edits(a, b string) int {
	if len(a) > 64 || len(b) > 64 {
		return 1 << 29
	}
	before, prev, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := 1; i <= len(a); i++ {
		before, prev, row = prev, row, before
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			row[j] = min(prev[j]+1, row[j-1]+1, prev[j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
	}
	return row[len(b)]
}

// distinct finds values that are there twice.
type distinct struct {
	v     *validator
	first map[string]*field.Path
}

func (v *validator) distinct() distinct { return distinct{v, map[string]*field.Path{}} }

// add reports value when an earlier path has it too. what is its name in the message, with %s for
// the value; empty values are no values.
func (d distinct) add(value string, path *field.Path, what string) {
	if value == "" {
		return
	}
	if first, ok := d.first[value]; ok {
		d.v.add(path, fmt.Sprintf(what+" is already used by %s", value, d.v.where(first)), nil)
		return
	}
	d.first[value] = path
}
