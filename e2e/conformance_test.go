//go:build conformance

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

// TestConformance runs the full conformance suite on the five hosts of examples/local-ha.yaml.
//
//suite:make with-conformance
func TestConformance(t *testing.T) {
	const atLeast = 462 // the size of the suite in v1.37
	example, err := os.ReadFile("../examples/local-ha.yaml")
	if err != nil {
		t.Fatal(err)
	}
	results, err := filepath.Abs("../bin/conformance")
	if err != nil {
		t.Fatal(err)
	}
	c := harness.NewCluster(t, "e2e-conformance", harness.Replace(t, string(example), "\n  name: local-ha\n", "\n  name: e2e-conformance\n"))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	t.Logf("the suite writes its log and report to %s", results)
	args := []string{"conformance", c.Spec, "--processes", "8", "--results", results, "--output", "json"}
	r := harness.Command{Args: args, Timeout: 3 * time.Hour}.Run(t).Exits(t, 0)
	var summary struct{ Passed int }
	if err := json.Unmarshal([]byte(r.Stdout), &summary); err != nil || summary.Passed < atLeast {
		t.Fatalf("want at least %d passed tests (%v):\n%s", atLeast, err, r.Stdout)
	}
	t.Logf("%d tests passed in %v", summary.Passed, r.Took.Round(time.Second))
}
