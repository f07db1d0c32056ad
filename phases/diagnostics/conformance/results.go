package conformance

import (
	"encoding/xml"
	"fmt"
	"os"
	"slices"
	"strings"

	"clusterctl/provision/remedy"
)

// Results are what came of a run.
type Results struct {
	Passed int       `json:"passed"`
	Failed []Failure `json:"failed"`
	// NotRun lists the selected tests that skipped themselves, or that need an image which the bundle lacks.
	NotRun []Failure `json:"notRun,omitempty"`
}

// Failure is a spec that did not pass, or a part of the suite around them.
type Failure struct {
	Name   string `json:"name"`
	Reason string `json:"reason"` // the beginning of what the log has, in one line
}

// Verdict is nil when there were specs, and all have passed.
func (r Results) Verdict() error {
	switch {
	case len(r.Failed) > 0:
		return fmt.Errorf("%d of %d tests failed", len(r.Failed), len(r.Failed)+r.Passed)
	case r.Passed == 0:
		return fmt.Errorf("no test ran")
	}
	return nil
}

// ReadResults reads the JUnit report of a run. Its form is that of k8s.io/kubernetes/test/e2e/framework/internal/junit.
func (r Run) ReadResults() (Results, error) {
	text, err := os.ReadFile(r.report())
	if err != nil {
		return Results{}, remedy.With(fmt.Errorf("the test suite did not finish: %w", err), remedy.Do("check the end of the log").Run("tail", r.log()))
	}
	var file struct {
		Suites []struct {
			Cases []struct {
				Name    string    `xml:"name,attr"`
				Status  string    `xml:"status,attr"`
				Failure *complain `xml:"failure"`
				Error   *complain `xml:"error"`
				Skipped struct {
					Message string `xml:"message,attr"`
				} `xml:"skipped"`
				Timeline string `xml:"system-err"`
			} `xml:"testcase"`
		} `xml:"testsuite"`
	}
	if err := xml.Unmarshal(text, &file); err != nil {
		return Results{}, fmt.Errorf("cannot read %s: %w", r.report(), err)
	}
	out := Results{Failed: []Failure{}}
	for _, suite := range file.Suites {
		for _, c := range suite.Cases {
			name, spec := strings.CutPrefix(c.Name, "[It] ")
			why := c.Failure
			if why == nil {
				why = c.Error
			}
			missing := slices.IndexFunc(r.MissingImages, func(image string) bool { return strings.Contains(c.Timeline, `Failed to pull image "`+image+`"`) })
			skipReason, skippedItself := strings.CutPrefix(c.Skipped.Message, "skipped - ")
			switch {
			case why != nil && missing >= 0 && !strings.Contains(name, "[Conformance]"): // conformance needs all of its tests
				out.NotRun = append(out.NotRun, Failure{name, "the bundle has no image " + r.MissingImages[missing]})
			case spec && skippedItself:
				out.NotRun = append(out.NotRun, Failure{name, complain{skipReason}.reason()})
			case why != nil:
				out.Failed = append(out.Failed, Failure{name, why.reason()})
			case spec && c.Status == "passed":
				out.Passed++
			}
		}
	}
	return out, nil
}

// complain is why a spec did not pass.
type complain struct {
	Text string `xml:",chardata"`
}

// reasonLength is how much of a reason helps: some print whole objects.
const reasonLength = 300

func (c complain) reason() string {
	text := strings.Join(strings.Fields(strings.TrimPrefix(strings.TrimSpace(c.Text), "[FAILED]")), " ")
	if runes := []rune(text); len(runes) > reasonLength {
		text = string(runes[:reasonLength]) + "..."
	}
	return text
}
