// Package view is the only package that prints. It shows plans, status, findings, tables and
// progress to people, or as JSON to programs.
//
// docs/reference/json.md describes the JSON output. A result can contain the types of other packages, so
// their JSON tags are part of that interface.
package view

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// Output writes results, as a rule to standard output.
type Output struct {
	W      io.Writer
	Format Format
	Width  int    // of the terminal in cells; 0 means do not cut or wrap
	Color  bool   // paint text
	Spec   string // path of the spec file, which replaces SPEC in the suggested commands of text output

	filter func(string) string // see Filtered
}

// NewOutput fits the output to what w is: on a terminal its width is known and colour is used.
func NewOutput(w io.Writer, format Format) Output {
	filtered, _ := w.(Filtered)
	w = Unfiltered(w)
	o := Output{W: w, Format: format, filter: filtered.Filter, Color: wantsColor(w)}
	if IsTerminal(w) {
		o.Width = sizeOf(w).width
	}
	return o
}

// Format is how results are written. It is a flag value (pflag.Value) that refuses anything
// but text and json; see FormatFlag for commands that know more.
type Format string

const (
	Text       Format = "text"       // for people
	JSON       Format = "json"       // for programs
	Markdown   Format = "markdown"   // for comments on pull requests
	Prometheus Format = "prometheus" // for its node exporter's directory of text files
)

// String is the flag's value.
func (f *Format) String() string { return string(*f) }

// Set takes the flag's value.
func (f *Format) Set(s string) error { return f.set(s, Text, JSON) }

func (f *Format) set(s string, known ...Format) error {
	if slices.Contains(known, Format(s)) {
		*f = Format(s)
		return nil
	}
	if len(known) == 2 {
		return fmt.Errorf("%q is not a supported format: must be %q or %q", s, known[0], known[1])
	}
	return fmt.Errorf("%q is not one of the supported formats: %s", s, strings.Join(names(known), ", "))
}

// Type is what the help text calls the value.
func (*Format) Type() string { return "format" }

// FormatFlag is a Format that takes all of the Known.
type FormatFlag struct {
	*Format
	Known []Format
}

// Set takes the flag's value.
func (f FormatFlag) Set(s string) error { return f.Format.set(s, f.Known...) }

// Names are the values that the flag takes.
func (f FormatFlag) Names() []string { return names(f.Known) }

func names[S ~string](values []S) []string {
	out := make([]string, len(values))
	for i, value := range values {
		out[i] = string(value)
	}
	return out
}

// Version is what the program is and which Kubernetes versions it can install.
type Version struct {
	Version    string   `json:"version"`            // of this program, such as v0.3.0
	Commit     string   `json:"commit,omitempty"`   // Git commit that it was built from
	Modified   bool     `json:"modified,omitempty"` // with changes that were not committed
	Go         string   `json:"go,omitempty"`       // version of the Go toolchain
	Kubernetes []string `json:"kubernetes"`         // the pinned patch of each supported minor version
	Untested   []string `json:"untested,omitempty"` // pinned patches that were not tested
	Format     int      `json:"format,omitempty"`   // newest cluster format that this version can change
	Bundles    string   `json:"bundles,omitempty"`  // default repository of bundles
}

// Version writes v.
func (o Output) Version(v Version) error {
	return o.write(v, func() string {
		var b strings.Builder
		fmt.Fprintf(&b, "clusterctl %s", v.Version)
		switch {
		case v.Commit != "" && v.Modified:
			fmt.Fprintf(&b, " (commit %s, modified)", v.Commit)
		case v.Commit != "":
			fmt.Fprintf(&b, " (commit %s)", v.Commit)
		}
		fmt.Fprintf(&b, "\nGo         %s\nKubernetes %s\n", v.Go, strings.Join(v.Kubernetes, ", "))
		if len(v.Untested) > 0 {
			fmt.Fprintf(&b, "Untested   %s\n", strings.Join(v.Untested, ", "))
		}
		if v.Bundles != "" {
			fmt.Fprintf(&b, "Bundles    %s\n", v.Bundles)
		}
		if v.Format > 0 {
			fmt.Fprintf(&b, "Format     %d\n", v.Format)
		}
		return b.String()
	})
}
