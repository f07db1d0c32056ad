//go:build soak

package e2e

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"clusterctl/components/release"
)

// TestUpgradesFromOtherVersions covers a patch that the recipes do not pin, and the oldest supported minor version.
func TestUpgradesFromOtherVersions(t *testing.T) {
	for from, to := range map[string]string{"v1.37.2": kubernetesVersion, release.Supported()[2]: formerVersion} {
		t.Run(from, func(t *testing.T) {
			c := newCluster(t, "e2e-versions", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-versions}
spec:
  kubernetes: {version: `+from+`}
  provider: {local: {}}
  controlPlane: {replicas: 3}
  workers: [{name: default, replicas: 1}]
`)
			if out, err := exec.CommandContext(t.Context(), shared.program, "bundle", "build", "--kubernetes", from).CombinedOutput(); err != nil {
				t.Fatalf("bundle build: %v\n%s", err, out)
			}
			c.cli(t, "up", c.spec, "--yes").exits(t, 0)
			client := startClient(t, c.balancedClient(t, "e2e-versions-default-1"), 50*time.Millisecond, time.Second)
			c.edit(t, from, to)
			c.cli(t, "upgrade", c.spec, "--yes").exits(t, 0)
			if r := report(t, client); r.Requests == 0 || r.Failures > 0 {
				t.Errorf("%d of %d requests failed", r.Failures, r.Requests)
			}
			if nodes := c.kubectl(t, "get", "nodes"); strings.Count(nodes, to) != 4 {
				t.Errorf("want four nodes at %s:\n%s", to, nodes)
			}
			c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0)
		})
	}
}
