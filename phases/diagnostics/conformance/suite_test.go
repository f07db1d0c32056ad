package conformance

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/components/bundle"
	"clusterctl/provision/event"
)

// printed is what Ginkgo writes of three specs that ran side by side.
const printed = `Running Suite: Kubernetes e2e suite - /tmp
Will run 3 of 7317 specs
Running in parallel across 2 processes
S
------------------------------
• [5.303 seconds]
[sig-apps] Job should run a job to completion [Conformance] [sig-apps, Conformance]
k8s.io/kubernetes@v1.37.4/test/e2e/apps/job.go:200

  Timeline >>
  STEP: Ensuring job reaches completions
  << Timeline
------------------------------
• [FAILED] [61.020 seconds]
[sig-network] Services should serve endpoints [It] [Conformance]
------------------------------
`

func TestSpecsAreTheStepsOfAPhase(t *testing.T) {
	var got []string
	var kept strings.Builder
	sink := event.Func(func(e event.Event) {
		line := string(e.Kind) + " " + e.Text
		if e.Err != nil {
			line += ": " + e.Err.Error()
		}
		if e.Total > 0 && e.Total != 3 || e.Kind == event.StepEnd && e.Took == 0 {
			t.Errorf("%+v", e)
		}
		got = append(got, line)
	})
	l := &Log{File: &kept, Progress: sink, Phase: "conformance"}
	for chunk := range slices.Chunk([]byte(printed), 7) { // a pipe knows no lines
		if _, err := l.Write(chunk); err != nil {
			t.Fatal(err)
		}
	}
	want := []string{
		"phase-start ",
		"step-end [sig-apps] Job should run a job to completion [Conformance]",
		"step-end [sig-network] Services should serve endpoints [It] [Conformance]: failed",
	}
	if !slices.Equal(got, want) || kept.String() != printed {
		t.Errorf("events %q, want %q; kept %q", got, want, kept.String())
	}
}

const report = `<?xml version="1.0" encoding="UTF-8"?>
<testsuites tests="4" disabled="1" errors="0" failures="1" time="70">
  <testsuite name="Kubernetes e2e suite" tests="4">
    <testcase name="[It] [sig-apps] Job runs" classname="Kubernetes e2e suite" status="passed" time="5.3"></testcase>
    <testcase name="[It] [sig-node] Pods wait" classname="Kubernetes e2e suite" status="skipped" time="0"><skipped message="skipped"></skipped></testcase>
    <testcase name="[It] [sig-network] Services serve" classname="Kubernetes e2e suite" status="failed" time="61">
      <failure type="failed">[FAILED] timed out while waiting for endpoints
In [It] at: service.go:100</failure>
    </testcase>
    <testcase name="[SynchronizedBeforeSuite]" classname="Kubernetes e2e suite" status="passed" time="0.1"></testcase>
  </testsuite>
</testsuites>`

func TestResultsNameWhatFailedWithTheReason(t *testing.T) {
	run := Run{Results: t.TempDir()}
	if _, err := run.ReadResults(); err == nil || !strings.Contains(err.Error(), "check the end of the log: tail "+run.log()) {
		t.Errorf("without a report: error %v", err)
	}
	if err := os.WriteFile(run.report(), []byte(report), 0o600); err != nil {
		t.Fatal(err)
	}
	got, err := run.ReadResults()
	if err != nil {
		t.Fatal(err)
	}
	want := Failure{"[sig-network] Services serve", "timed out while waiting for endpoints In [It] at: service.go:100"}
	if got.Passed != 1 || !slices.Equal(got.Failed, []Failure{want}) {
		t.Errorf("results %+v", got)
	}
	if err := got.Verdict(); err == nil || err.Error() != "1 of 2 tests failed" {
		t.Errorf("verdict %v", err)
	}
}

func TestABundleWithoutTheSuiteSaysHowToBuildIt(t *testing.T) {
	b := &bundle.Bundle{Manifest: bundle.Manifest{Kubernetes: "v1.37.4", Arch: "amd64"}}
	if err := Programs(t.TempDir()).Link(b); err == nil || !strings.Contains(err.Error(), "rebuild the bundle with the conformance tests: ") {
		t.Errorf("error %v", err)
	}
}

// TestARunWithoutSpecsIsNoSuccess: a --focus that matches nothing proves nothing.
func TestARunWithoutSpecsIsNoSuccess(t *testing.T) {
	if (Results{}).Verdict() == nil {
		t.Error("it is one")
	}
}

func TestSpecsThatHarmRunOnlyWhenTheyAreNamed(t *testing.T) {
	const harmful = "[sig-node] Restart [Disruptive] restarts all nodes"
	for focus, runs := range map[string]bool{"restarts": false, `\[Disruptive\]`: true} {
		s := Matching(focus)
		if skipped := s.Skip != "" && regexp.MustCompile(s.Skip).MatchString(harmful); skipped == runs {
			t.Errorf("--focus %s: skips %q", focus, s.Skip)
		}
	}
}

func TestQuickHasConformanceSpecsAlone(t *testing.T) {
	names := strings.Split(strings.TrimSpace(quickNames), "\n")
	focus := regexp.MustCompile(Quick().Focus)
	for _, name := range names {
		if !strings.Contains(name, "[Conformance]") || !focus.MatchString(name) {
			t.Errorf("%q is no conformance spec, or is not selected", name)
		}
	}
	if len(names) < 50 || focus.MatchString("[sig-apps] another") {
		t.Errorf("%d specs", len(names))
	}
}
