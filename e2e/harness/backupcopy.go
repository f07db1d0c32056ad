package harness

import (
	"fmt"
	"os"
	"testing"
)

// AlphaSchedulingArgs is the line of NewRehearsalCluster's spec that enables an API which Kubernetes 1.37 removes.
const AlphaSchedulingArgs = "    apiServerArgs: {feature-gates: GenericWorkload=true, runtime-config: scheduling.k8s.io/v1alpha2=true}\n"

// NewRehearsalCluster creates one host of OlderVersion with the objects of rehearsal.yaml. The test fails if a
// command leaves a temporary file behind.
func NewRehearsalCluster(t *testing.T, name, subnet string) *Cluster {
	t.Helper()
	c := NewCluster(t, name, fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: %s}
spec:
  provider: {local: {subnet: %s}}
  controlPlane: {replicas: 1}
  kubernetes:
    version: %s
`, name, subnet, OlderVersion)+AlphaSchedulingArgs)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Kubectl(t, "apply", "-f", Manifest(t, "rehearsal.yaml"))
	temporary := t.TempDir()
	c.Env = []string{"TMPDIR=" + temporary}
	t.Cleanup(func() {
		c.Env = c.Env[1:] // The directory is deleted before the cluster.
		if left, err := os.ReadDir(temporary); err != nil || len(left) > 0 {
			t.Errorf("temporary files remain: %v, %v", left, err)
		}
	})
	return c
}
