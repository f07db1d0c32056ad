// Package resume lets a soak test continue where an earlier run of e2e/suite stopped.
package resume

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

// Environment variables that the suite sets.
const (
	PassedVariable   = "CLUSTERCTL_SUITE_PASSED"   // names of subtests, separated by spaces
	FailedVariable   = "CLUSTERCTL_SUITE_FAILED"   // names of subtests, separated by spaces
	DeadlineVariable = "CLUSTERCTL_SUITE_DEADLINE" // in RFC 3339 format
)

// Test attributes that the suite reads.
const (
	PartAttribute    = "resumable" // marks a subtest that Run has started
	StoppedAttribute = "stopped"   // marks a test that has reached the deadline
)

// Run is t.Run for a subtest that no other depends on. It omits one that has passed in this round.
// If the time budget is spent, it ends t.
func Run(t *testing.T, name string, test func(*testing.T)) bool {
	t.Helper()
	passed, recorded := os.LookupEnv(PassedVariable)
	if slices.Contains(strings.Fields(passed), t.Name()+"/"+strings.ReplaceAll(name, " ", "_")) {
		return true
	}
	if deadline, err := time.Parse(time.RFC3339, os.Getenv(DeadlineVariable)); err == nil && time.Now().After(deadline) {
		t.Attr(StoppedAttribute, name)
		t.Skip("the time budget is spent")
	}
	return t.Run(name, func(t *testing.T) {
		if recorded {
			t.Attr(PartAttribute, "true")
		}
		test(t)
	})
}
