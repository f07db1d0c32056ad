//go:build soak

package e2e

import (
	"os"
	"strings"
	"testing"

	"clusterctl/e2e/harness"
)

// hardeningPageIsTrue holds its table against what the command prints.
func hardeningPageIsTrue(t *testing.T, c *harness.Cluster) {
	page, err := os.ReadFile("../docs/reference/cis.md")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(c.CLI(t, "doctor", c.Spec, "--cis").Exits(t, 0).Stdout) {
		if line = strings.ReplaceAll(line, c.Name, "local"); !strings.Contains(string(page), line) {
			t.Errorf("the page lacks %q", line)
		}
	}
}

// auditorFindsNothing: but for what somebody has opened by hand.
func auditorFindsNothing(t *testing.T, c *harness.Cluster) {
	c.CLI(t, "doctor", c.Spec, "--cis").Exits(t, 0)
	c.Shell(t, addonWorker, "chmod 644 /etc/kubernetes/kubelet.conf")
	c.CLI(t, "doctor", c.Spec, "--cis").Exits(t, 1).Says(t, addonWorker+": /etc/kubernetes/kubelet.conf has mode 0644",
		"compare the cluster with the spec: clusterctl plan "+c.Spec)
	c.Shell(t, addonWorker, "chmod 600 /etc/kubernetes/kubelet.conf")
}
