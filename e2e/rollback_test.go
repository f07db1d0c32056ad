//go:build long || soak

package e2e

import (
	"strings"
	"testing"

	"clusterctl/e2e/harness"
)

// minorRollbackKeepsTheData upgrades the control plane with emulation, and returns to the previous minor version.
func minorRollbackKeepsTheData(t *testing.T, c *harness.Cluster) {
	const former, newer, emulate = "version: " + harness.FormerVersion, "version: " + harness.KubernetesVersion, "\n  upgradePolicy: {emulate: true}"
	before := versions(t, c)
	c.Edit(t, "\nspec:", "\nspec:"+emulate)
	c.Edit(t, former, newer)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, "you can still roll back")
	if got := versions(t, c); strings.Count(got, "kube-apiserver "+harness.KubernetesVersion+" --emulated-version=") != len(c.Inventory(t).ControlPlanes()) {
		t.Errorf("after the upgrade, the hosts run:\n%s", got)
	}
	c.Kubectl(t, "create", "configmap", "emulated")

	c.Edit(t, newer, former)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Edit(t, emulate, "")
	if got := versions(t, c); got != before {
		t.Errorf("after the rollback, the hosts run:\n%s\nwant:\n%s", got, before)
	}
	c.Kubectl(t, "get", "configmap", "emulated")
}
