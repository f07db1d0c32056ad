package harness

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// prompts matches the commands that ask for confirmation.
var prompts = regexp.MustCompile(`^clusterctl (up|replace|state recover|etcd (restore|defrag)|certs (revoke|rotate|recover)) `)

// FollowDoctor waits until doctor reports the given texts, and then runs its next steps. The cluster must be
// healthy after two rounds, with an empty plan. It returns the output of doctor and of the commands. judge gets the first report.
func (c *Cluster) FollowDoctor(t *testing.T, judge func(report string) error, diagnosis ...string) (transcript string) {
	t.Helper()
	var report Result
	Eventually(t, 2*time.Minute, "doctor reports the damage", func(context.Context) error {
		report = c.CLI(t, "doctor", c.Spec, "--all")
		if said := report.Stdout + report.Stderr; report.Code == 0 || slices.ContainsFunc(diagnosis, func(text string) bool { return !mentions(said, text) }) {
			return fmt.Errorf("want %q in:\n%s", diagnosis, said)
		}
		return nil
	})
	transcript, report = report.Stdout, c.CLI(t, "doctor", c.Spec)
	if t.Log(report.Stdout); report.Stdout != "" {
		if err := judge(report.Stdout); err != nil {
			t.Error(err)
		}
	}
	for round := 1; report.Code != 0; round++ {
		if transcript += report.Stdout + report.Stderr; round > 2 {
			t.Fatalf("the cluster is unhealthy after two rounds:\n%s", transcript)
		}
		t.Logf("round %d of the repair", round)
		transcript += c.follow(t, report)
		// Restarted pods and services need a moment before they count as healthy.
		for settled := time.Now().Add(30 * time.Second); report.Code != 0 && time.Now().Before(settled); {
			report = c.CLI(t, "doctor", c.Spec)
		}
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	return transcript
}

// follow runs the commands of the next steps in order, through a shell, and confirms every prompt. No step may be refused.
// If doctor ended without a report, follow runs the first command of its error.
func (c *Cluster) follow(t *testing.T, report Result) (transcript string) {
	t.Helper()
	_, steps, listed := strings.Cut(report.Stdout, "\nNext steps\n")
	if !listed {
		steps = report.Stderr
	}
	succeeded := false
	for line := range strings.Lines(steps) {
		text := strings.TrimSpace(line)
		if succeeded && (!listed || strings.Contains(text, "if etcd still has no quorum")) {
			break
		}
		if !strings.HasPrefix(text, "clusterctl ") {
			continue
		}
		if prompts.MatchString(text) {
			text += " --yes"
		}
		r := Command{Program: "sh", Args: []string{"-c", `clusterctl() { exec "$0" "$@"; }; ` + text, Paths.Program}, Env: c.Env}.Run(t)
		succeeded, transcript = r.Code == 0, transcript+"$ "+text+"\n"+r.Stdout+r.Stderr
		if r.Code == 3 {
			t.Errorf("a next step was refused:\n%s\n%s", report.Stdout, transcript)
		}
	}
	return transcript
}
