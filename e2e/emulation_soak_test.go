//go:build soak

package e2e

import (
	"strings"
	"testing"

	"clusterctl/e2e/harness"
)

// TestMinorRollbackKeepsTheData upgrades the control plane with emulation, and returns to the previous minor version.
//
//suite:make former-bundle
func TestMinorRollbackKeepsTheData(t *testing.T) {
	c := newLocalCluster(t, "e2e-minor", harness.FormerVersion, 1, 0)
	const former, newer, emulate = "version: " + harness.FormerVersion, "version: " + harness.KubernetesVersion, "\n  upgradePolicy: {emulate: true}"
	before := versions(t, c)
	c.Edit(t, "\nspec:", "\nspec:"+emulate)
	c.Edit(t, former, newer)
	plan := c.CLI(t, "upgrade", "plan", c.Spec).Exits(t, 0).Says(t, harness.KubernetesVersion+" as v1.37", "The control plane emulates "+harness.FormerVersion)
	if strings.Contains(plan.Stdout, "restart etcd") || strings.Contains(plan.Stdout, "kubelet") {
		t.Errorf("the plan changes more than the control plane:\n%s", plan.Stdout)
	}
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, "you can still roll back")
	emulates(t, c, before)
	c.Kubectl(t, "create", "configmap", "emulated")

	c.Edit(t, newer, former)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Edit(t, emulate, "")
	if got := versions(t, c); got != before {
		t.Errorf("after the rollback, the hosts run:\n%s\nwant:\n%s", got, before)
	}
	c.Kubectl(t, "get", "configmap", "emulated")
}

// emulates requires that only the control plane has the new version, and that it emulates the previous one.
func emulates(t *testing.T, c *harness.Cluster, old string) {
	t.Helper()
	got, plane := versions(t, c), c.Name+"-cp-1"
	for _, unit := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		want := plane + " " + unit + " " + harness.KubernetesVersion + " --emulated-version=1.37\n"
		if !strings.Contains(got, want) {
			t.Errorf("it runs\n%s\nwithout %s", got, want)
		}
		got = strings.Replace(got, want, plane+" "+unit+" "+harness.FormerVersion+"\n", 1)
	}
	if got != old {
		t.Errorf("beside the control plane it runs\n%s\nwant\n%s", got, old)
	}
	c.AwaitNoProblems(t, "The control plane emulates "+harness.FormerVersion)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	if got := c.Kubectl(t, "get", "--raw", "/version"); !strings.Contains(got, `"emulationMinor": "37"`) {
		t.Errorf("the API server says %s", got)
	}
}
