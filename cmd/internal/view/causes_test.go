package view

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/phases/diagnostics/advice"
	"clusterctl/provision/remedy"
)

func TestDoctorReportKeepsRoomForTheFirstErrorOfEachCheck(t *testing.T) {
	c := Checkup{Cluster: "demo"}
	for i := range screenLines {
		c.Findings = append(c.Findings, Finding{Host: "cp-2", Check: "status", Severity: "error", Message: fmt.Sprintf("unit %d is in a crash loop", i)})
	}
	c.Findings = append(c.Findings, Finding{Host: "cp-2", Check: "drift", Severity: "error", Message: "the current state differs from the spec"})
	for i := range c.Findings {
		c.Causes = append(c.Causes, advice.Cause{Findings: []int{i}})
	}
	text := Output{}.causesText(c)
	if strings.Count(text, "\n") > screenLines || !strings.Contains(text, "unit 0 ") || !strings.Contains(text, "[drift]") || !strings.Contains(text, "did not fit") {
		t.Errorf("want at most %d lines with both checks:\n%s", screenLines, text)
	}
}

func TestDifferencesFillTheRestOfTheScreen(t *testing.T) {
	c := Checkup{Causes: []advice.Cause{{Findings: []int{0}}, {Findings: []int{1}}}, NextSteps: []advice.Step{{Action: remedy.Do("read the log")}}, Findings: []Finding{
		{Host: "w-1", Check: "status", Severity: "error", Message: "node w-1 is NotReady" + strings.Repeat("\ndetail", 16)},
		{Host: "w-1", Check: "changes", Severity: "warning", Message: "differences\nthe first" + strings.Repeat("\nanother", 25)},
	}}
	if text := (Output{}).causesText(c); strings.Count(text, "\n") > screenLines || !strings.Contains(text, "  | the first\n  | another\n") || !strings.Contains(text, "  ...\n") {
		t.Error(text)
	}
}
