//go:build soak

package e2e

import (
	"os"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

const emulatePlane, emulateWorker = "e2e-emulate-cp-1", "e2e-emulate-default-1"

// TestEmulation upgrades with emulation, and then ends the emulation. TestMinorRollbackKeepsTheData covers the rollback.
func TestEmulation(t *testing.T) {
	text, err := os.ReadFile("../examples/local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	former := harness.Replace(t, harness.Replace(t, string(text), "\n  name: local\n", "\n  name: e2e-emulate\n"), "version: "+harness.KubernetesVersion, "version: "+harness.FormerVersion)
	c := harness.NewCluster(t, "e2e-emulate", former+"\n  upgradePolicy: {emulate: true}\n")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Kubectl(t, "create", "configmap", "first", "--from-literal=from=former")
	old := versions(t, c)

	to, back := "version: "+harness.KubernetesVersion, "version: "+harness.FormerVersion
	c.Edit(t, back, to)
	plan := c.CLI(t, "upgrade", "plan", c.Spec).Exits(t, 0).Says(t, harness.KubernetesVersion+" as v1.36", "The control plane emulates "+harness.FormerVersion)
	if strings.Contains(plan.Stdout, "restart etcd") || strings.Contains(plan.Stdout, "kubelet") {
		t.Errorf("the plan moves more than the control plane:\n%s", plan.Stdout)
	}
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, "you can still roll back")
	emulates(t, c, old)
	c.Kubectl(t, "create", "configmap", "second", "--from-literal=from=emulated")

	c.Edit(t, "emulate: true", "emulate: false")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	if got := versions(t, c); strings.Contains(got, harness.FormerVersion) || strings.Contains(got, "emulated") {
		t.Errorf("raised it runs\n%s", got)
	}
	if err := c.NodesReady(t.Context(), c.Client(t), emulatePlane, emulateWorker); err != nil {
		t.Error(err)
	}
	c.Kubectl(t, "get", "configmap", "first", "second")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	c.Edit(t, to, back)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 3).Says(t, "older minor version")
}

func TestMinorRollbackUnderLoad(t *testing.T) {
	c := newLocalCluster(t, "e2e-minor-ha", harness.FormerVersion, 3, 1)
	client := harness.StartClient(t, c.BalancedClient(t, "e2e-minor-ha-default-1"), 50*time.Millisecond, time.Second)
	minorRollbackKeepsTheData(t, c)
	harness.VerifyNoFailedRequests(t, client)
}

// emulates holds a cluster to what it must be between an upgrade and its raise.
func emulates(t *testing.T, c *harness.Cluster, old string) {
	t.Helper()
	got := versions(t, c)
	for _, unit := range []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"} {
		want := emulatePlane + " " + unit + " " + harness.KubernetesVersion + " --emulated-version=1.36\n"
		if !strings.Contains(got, want) {
			t.Errorf("it runs\n%s\nwithout %s", got, want)
		}
		got = strings.Replace(got, want, emulatePlane+" "+unit+" "+harness.FormerVersion+"\n", 1)
	}
	if got != old {
		t.Errorf("beside the control plane it runs\n%s\nwant\n%s", got, old)
	}
	c.AwaitNoProblems(t, "The control plane emulates "+harness.FormerVersion)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	if got := c.Kubectl(t, "get", "--raw", "/version"); !strings.Contains(got, `"emulationMinor": "36"`) {
		t.Errorf("the API server says %s", got)
	}
}
