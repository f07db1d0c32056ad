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

var (
	findingHead = regexp.MustCompile(`^(error|warning)\b`)
	// fallback matches a clause whose command applies only if the one before it has failed.
	fallback = regexp.MustCompile(`^(if|or|otherwise|to undo) `)
	// prompts matches the commands that ask for confirmation.
	prompts = regexp.MustCompile(`^clusterctl (up|replace|state recover|etcd (restore|defrag)|certs (revoke|rotate|recover)) `)
)

// FollowDoctor waits until doctor reports the given texts, and then runs the commands that it prints. The cluster must be
// healthy after two rounds, with an empty plan. It returns the output of doctor and of the commands.
func (c *Cluster) FollowDoctor(t *testing.T, diagnosis ...string) (transcript string) {
	t.Helper()
	var report Result
	Eventually(t, 2*time.Minute, "doctor reports the damage", func(context.Context) error {
		report = c.CLI(t, "doctor", c.Spec)
		if said := report.Stdout + report.Stderr; report.Code == 0 || slices.ContainsFunc(diagnosis, func(text string) bool { return !mentions(said, text) }) {
			return fmt.Errorf("want %q in:\n%s", diagnosis, said)
		}
		return nil
	})
	for round := 1; report.Code != 0; round++ {
		if transcript += report.Stdout + report.Stderr; round > 2 {
			t.Fatalf("the cluster is unhealthy after two rounds:\n%s", transcript)
		}
		t.Logf("round %d of the repair", round)
		transcript += c.follow(t, report.Stdout+report.Stderr)
		// Restarted pods and services need a moment before they count as healthy.
		for settled := time.Now().Add(30 * time.Second); report.Code != 0 && time.Now().Before(settled); {
			report = c.CLI(t, "doctor", c.Spec)
		}
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	return transcript
}

// follow runs each distinct command of a report once, in order and through a shell. It confirms every prompt. Of the
// warnings, it follows only that of an unfinished run.
func (c *Cluster) follow(t *testing.T, report string) (transcript string) {
	t.Helper()
	codes := map[string]int{}
	var urgent, succeeded bool
	var clause string
	for line := range strings.Lines(report) {
		if head := findingHead.FindString(line); head != "" {
			urgent, succeeded = head == "error", false
		}
		text := strings.TrimPrefix(strings.TrimSpace(line), "-> ")
		if !strings.HasPrefix(text, "clusterctl ") {
			clause, urgent = text, urgent || strings.HasPrefix(text, "unfinished run")
			continue
		}
		if !urgent || succeeded && fallback.MatchString(clause) {
			continue
		}
		if prompts.MatchString(text) {
			text += " --yes"
		}
		if _, ran := codes[text]; !ran {
			r := Command{Program: "sh", Args: []string{"-c", `clusterctl() { exec "$0" "$@"; }; ` + text, Paths.Program}, Env: c.Env}.Run(t)
			codes[text], transcript = r.Code, transcript+"$ "+text+"\n"+r.Stdout+r.Stderr
		}
		succeeded = codes[text] == 0
	}
	return transcript
}
