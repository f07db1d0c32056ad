package main

import (
	"bytes"
	"fmt"
	"strings"
)

// subtestWatcher reads the output of go test -v, and notices whether a test as deep as a -run pattern starts.
// If no subtest matches, go test runs the parent's setup and passes.
type subtestWatcher struct {
	pattern string
	deepest int
	line    []byte // the incomplete last line
}

func (w *subtestWatcher) Write(p []byte) (int, error) {
	lines := bytes.Split(append(w.line, p...), []byte("\n"))
	for _, line := range lines[:len(lines)-1] {
		if name, ok := bytes.CutPrefix(line, []byte("=== RUN ")); ok {
			w.deepest = max(w.deepest, bytes.Count(name, []byte("/")))
		}
	}
	w.line = lines[len(lines)-1]
	return len(p), nil
}

// check returns an error if the pattern names subtests, and none has started.
func (w *subtestWatcher) check() error {
	_, subtests, found := strings.Cut(strings.TrimRight(w.pattern, "/"), "/")
	first, _, _ := strings.Cut(subtests, "|") // The slashes of another alternative add no depth.
	if found && w.deepest <= strings.Count(first, "/") {
		return fmt.Errorf("no subtest that matches %q has run", w.pattern)
	}
	return nil
}
