package main

import (
	"encoding/json"
	"fmt"
	"io"
	"path"
	"strings"
	"time"

	"clusterctl/e2e/suite/resume"
)

// testEvent is a line of go test -json.
type testEvent struct {
	Time                      time.Time
	Action, Test, Output, Key string
}

// readEvents prints the output of one top-level test and returns its outcome. It calls ended for each resumable subtest.
func readEvents(in io.Reader, out io.Writer, ended func(name string, o outcome, took time.Duration) error) (top outcome, err error) {
	began, unfinished := map[string]time.Time{}, map[string]bool{}
	for events := json.NewDecoder(in); err == nil && events.More(); {
		var e testEvent
		if err := events.Decode(&e); err != nil {
			return "", fmt.Errorf("cannot read the output of go test: %w", err)
		}
		switch o := outcome(e.Action); {
		case e.Key == resume.PartAttribute:
			began[e.Test] = e.Time
		case e.Key == resume.StoppedAttribute:
			for name := e.Test; name != "."; name = path.Dir(name) {
				unfinished[name] = true
			}
		case e.Test != "" && (o == passed || o == failed || o == skipped):
			if unfinished[e.Test] && o != failed {
				o = stopped
			}
			if start, resumable := began[e.Test]; resumable {
				err = ended(e.Test, o, e.Time.Sub(start))
			} else if !strings.Contains(e.Test, "/") {
				top = o
			}
		default:
			_, err = io.WriteString(out, e.Output)
		}
	}
	return top, err
}
