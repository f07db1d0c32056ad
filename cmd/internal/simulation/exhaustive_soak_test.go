//go:build soak

package simulation

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"clusterctl/e2e/suite/resume"
)

// These tests run all cases of the tests that CI samples.

func TestAllHistoriesThatOnceFailed(t *testing.T) {
	runExhaustively(t, "TestHistoriesThatOnceFailed")
}

func TestAllEditsOnSimulatedHosts(t *testing.T) {
	runExhaustively(t, "TestEditsOnSimulatedHosts")
}

// runExhaustively starts another process, because a test with parallel subtests cannot set environment variables.
func runExhaustively(t *testing.T, name string) {
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.v", "-test.run=^"+name+"$")
	cmd.Env = append(os.Environ(), resume.ExhaustiveVariable+"=1")
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "--- PASS: "+name) {
		t.Fatalf("%s did not pass: %v\n%s", name, err, out)
	}
}
