//go:build soak

package e2e

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

// TestUpGoesOnAfterTwentyKills kills the program twenty times in one bring-up, and has it end in the
// state of an undisturbed run.
func TestUpGoesOnAfterTwentyKills(t *testing.T) {
	text, err := os.ReadFile("../examples/local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	c := harness.NewCluster(t, "e2e-resume", harness.Replace(t, harness.Replace(t, string(text), "\n  name: local\n", "\n  name: e2e-resume\n"),
		"    version: "+harness.KubernetesVersion+"\n", "    version: "+harness.KubernetesVersion+"\n    apiServerArgs:\n      event-ttl: 1h0m0s\n"))
	c.UpWithKills(t, 20)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0).Says(t, "No changes")
	c.CLI(t, "status", c.Spec).Says(t, harness.KubernetesVersion)
	if s := harness.Decode[harness.StatusOutput](t, c.CLI(t, "status", c.Spec, "-o", "json")); s.UnfinishedRun != "" {
		t.Errorf("after all there is an unfinished run: %s", s.UnfinishedRun)
	}
	c.AwaitHealthy(t)
	nothingHalfWritten(t, c)
	harness.Eventually(t, time.Minute, "all nodes are Ready", func(ctx context.Context) error {
		return c.NodesReady(ctx, c.Client(t), c.Inventory(t).Names()...)
	})
}

// nothingHalfWritten looks for what a killed run left in the state and on the hosts.
func nothingHalfWritten(t *testing.T, c *harness.Cluster) {
	t.Helper()
	for _, path := range harness.Glob(t, filepath.Join(c.StateDir(), ".*")) {
		t.Errorf("left in the state: %s", path)
	}
	for _, name := range c.Inventory(t).Names() {
		if got := c.Shell(t, name, "find / -xdev \\( -name '.*clusterctl*' -o -name '*.clusterctl-new' -o -path /run/clusterctl.lock \\) -not -path '/proc/*'"); got != "" {
			t.Errorf("left on %s: %s", name, got)
		}
	}
}
