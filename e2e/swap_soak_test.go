//go:build soak

package e2e

import (
	"strings"
	"testing"

	"clusterctl/e2e/harness"
)

// TestSwapOfTheOnlyControlPlane replaces the only control-plane host in one edit, while a local volume is on it.
func TestSwapOfTheOnlyControlPlane(t *testing.T) {
	r := harness.NewRack(t, "e2e-swaprack")
	before := r.Spec("e2e-swap", r.Machines(t, "old"))
	after := r.Spec("e2e-swap", r.Machines(t, "new"))
	c := harness.NewCluster(t, "e2e-swap", before)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Kubectl(t, "apply", "--filename", harness.Manifest(t, "localvolume.yaml"))
	c.Kubectl(t, "wait", "--for=jsonpath={.status.phase}=Bound", "pvc/ledger", "--timeout=60s")

	c.Write(t, after)
	c.CLI(t, "plan", c.Spec).Exits(t, 1).Says(t, "the data of PVC default/ledger exists only on this host")
	c.Kubectl(t, "delete", "--filename", harness.Manifest(t, "localvolume.yaml"))
	c.Kubectl(t, "create", "configmap", "kept")
	if plan := c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 2); strings.Contains(plan.Stdout+plan.Stderr, "cannot check") {
		t.Errorf("the plan is incomplete:\n%s%s", plan.Stdout, plan.Stderr)
	}
	c.CLI(t, "etcd", "backup", c.Spec).Exits(t, 0).Says(t, ".db")
	c.CLI(t, "status", c.Spec).Exits(t, 0)
	c.CLI(t, "up", c.Spec, "--yes", "--allow-remove", "old").Exits(t, 0)
	c.Kubectl(t, "get", "configmap", "kept")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}
