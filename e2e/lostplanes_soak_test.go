//go:build soak

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
)

// lostControlPlanesComeBack though all of their machines are gone: the backup, the state and one command are enough, and
// pods on workers do not notice.
func lostControlPlanesComeBack(t *testing.T, c *harness.Cluster) {
	c.ImportImage(t, harness.HAWorkers...)
	c.Kubectl(t, "run", "survivor", "--image="+harness.TestImage, "--image-pull-policy=Never", "--restart=Never")
	defer c.Kubectl(t, "delete", "--ignore-not-found", "--now", "pod/survivor")
	c.Kubectl(t, "wait", "--for=condition=Ready", "pod/survivor", "--timeout=60s")
	container := "crictl ps --quiet --name survivor"
	host := c.Kubectl(t, "get", "pod", "survivor", "--output", "jsonpath={.spec.nodeName}")
	started := c.Shell(t, host, container)
	c.CLI(t, "etcd", "backup", c.Spec).Exits(t, 0)
	for _, name := range harness.HAPlanes {
		c.DestroyHost(t, name)
	}
	if c.Shell(t, host, container) != started {
		t.Error("the pod ended with the control planes")
	}
	c.CLI(t, "etcd", "restore", c.Spec, "--from", "latest", "--yes").Exits(t, 0)
	if now := c.Shell(t, host, container); now != started || started == "" {
		t.Errorf("the pod's container is %q, before %q", now, started)
	}
	c.VerifyHA(t)
}
