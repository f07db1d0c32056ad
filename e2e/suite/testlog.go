package main

import (
	"bytes"
	"encoding/json"
	"io"
	"strings"
)

// linesPerError limits the summary, because an error can contain a command's whole output.
const linesPerError = 30

// testLog turns the events of "go test -json" back into text, and keeps the errors. In the text of parallel tests, an error
// looks like any other line, and can be far from the line that says FAIL.
type testLog struct {
	out     io.Writer
	pending []byte
	errors  []string
	lines   int // of the last error
}

func (l *testLog) Write(p []byte) (int, error) {
	l.pending = append(l.pending, p...)
	for {
		line, rest, complete := bytes.Cut(l.pending, []byte("\n"))
		if !complete {
			return len(p), nil
		}
		l.pending = rest
		var event struct{ Test, Output, OutputType string }
		if json.Unmarshal(line, &event) != nil {
			event.Output = string(line) + "\n"
		}
		if event.OutputType == "error" {
			l.errors, l.lines = append(l.errors, "--- FAIL: "+event.Test+"\n"), 0
		}
		if strings.HasPrefix(event.OutputType, "error") && l.lines < linesPerError {
			l.errors, l.lines = append(l.errors, event.Output), l.lines+1
		}
		if _, err := io.WriteString(l.out, event.Output); err != nil {
			return 0, err
		}
	}
}

// summary returns the errors, starting with a line break.
func (l *testLog) summary() string { return strings.TrimRight("\n"+strings.Join(l.errors, ""), "\n") }
