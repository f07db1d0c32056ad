//go:build long || soak

package e2e

import (
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/e2e/harness"
)

func encryptedByOnePhase(t *testing.T, c *harness.Cluster) {
	if raw := stored(t, c, "plain"); !strings.Contains(raw, "the-canary") {
		t.Fatalf("without encryption etcd holds %.60q", raw)
	}
	c.Edit(t, "    encryption: none\n", "    encryption: secretbox\n")
	c.CLI(t, "up", c.Spec, "--yes", "--phase", "apiserver").Exits(t, 0)
	if raw := stored(t, c, "sealed"); !strings.HasPrefix(raw, "k8s:enc:secretbox:v1:") {
		t.Errorf("after the phase apiserver etcd holds %.60q", raw)
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

// stored is how etcd holds a new Secret.
func stored(t *testing.T, c *harness.Cluster, name string) string {
	t.Helper()
	c.Kubectl(t, "create", "secret", "generic", name, "--from-literal=text=the-canary-of-the-tests")
	return raw(t, c, name)
}

func raw(t *testing.T, c *harness.Cluster, name string) string {
	t.Helper()
	return c.CLI(t, "ssh", c.Spec, truePlane, "--", "sh", "-c",
		components.Etcdctl+" get --print-value-only /registry/secrets/default/"+name).Exits(t, 0).Stdout
}
