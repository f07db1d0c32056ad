//go:build soak

package e2e

import (
	"fmt"
	"os"
	"testing"

	"clusterctl/e2e/harness"
)

const (
	truePlane  = "e2e-true-cp-1"
	trueWorker = "e2e-true-default-1"
	// trueNetwork is the prefix of the hosts' addresses. This machine has the first one.
	trueNetwork = "10.89.44"
)

// newTwoNodeCluster creates a dual-stack cluster of truePlane and trueWorker that does not encrypt Secrets.
func newTwoNodeCluster(t *testing.T) *harness.Cluster {
	t.Helper()
	example, err := os.ReadFile("../examples/local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text := harness.Replace(t, string(example), "\n  name: local\n", "\n  name: e2e-true\n")
	text = harness.Replace(t, text, "local: {}", `local: {subnet: "`+trueNetwork+`.0/24,fd89:40:44::/64"}`) +
		`  network: {podCIDR: "10.244.0.0/16,fd89:40:244::/56", serviceCIDR: "10.96.0.0/16,fd89:40:96::/112"}` + "\n"
	c := harness.NewCluster(t, "e2e-true", harness.Replace(t, text, "version: "+harness.KubernetesVersion+"\n", "version: "+harness.KubernetesVersion+"\n    encryption: none\n"))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	return c
}

// newLocalCluster creates a cluster without metrics-server.
func newLocalCluster(t *testing.T, name, version string, controlPlanes, workers int) *harness.Cluster {
	t.Helper()
	c := harness.NewCluster(t, name, fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: %s}
spec:
  kubernetes: {version: %s}
  provider: {local: {}}
  controlPlane: {replicas: %d}
  workers: [{name: default, replicas: %d}]
  addons: {metrics: none}
`, name, version, controlPlanes, workers))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	return c
}
