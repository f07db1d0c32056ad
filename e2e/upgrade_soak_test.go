//go:build soak

package e2e

import (
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/suite/resume"
)

// TestUpgradesFromOtherVersions covers a patch that the recipes do not pin, and the minor version before those that CI tests.
//
//suite:make former-bundle
func TestUpgradesFromOtherVersions(t *testing.T) {
	for from, to := range map[string]string{"v1.37.2": harness.FormerVersion, harness.OlderVersion: harness.FormerVersion} {
		resume.Run(t, from, func(t *testing.T) {
			c := harness.NewCluster(t, "e2e-versions", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-versions}
spec:
  kubernetes: {version: `+from+`}
  provider: {local: {}}
  controlPlane: {replicas: 3}
  workers: [{name: default, replicas: 1}]
`)
			buildBundle(t, from)
			c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
			client := harness.StartClient(t, c.BalancedClient(t, "e2e-versions-default-1"), 50*time.Millisecond, time.Second)
			c.Edit(t, from, to)
			c.CLI(t, "upgrade", c.Spec, "--yes").Exits(t, 0)
			if r := harness.StopClient(t, client); r.Requests == 0 || r.Failures > 0 {
				t.Errorf("%d of %d requests failed", r.Failures, r.Requests)
			}
			if nodes := c.Kubectl(t, "get", "nodes"); strings.Count(nodes, to) != 4 {
				t.Errorf("want four nodes at %s:\n%s", to, nodes)
			}
			c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
		})
	}
}
