//go:build soak

package e2e

import (
	"testing"

	"clusterctl/e2e/harness"
	"clusterctl/phases/storage/state"
)

// TestFirstWorkerStrandsNoPod uses a state without the record of schedulable, as earlier releases wrote it.
func TestFirstWorkerStrandsNoPod(t *testing.T) {
	const name, plane = "e2e-first", "e2e-first-cp-1"
	c := newLocalCluster(t, name, harness.KubernetesVersion, 1, 0)
	forget := func() {
		dir := state.Open(c.Spec, name)
		id, _, err := dir.Identity()
		requireNoError(t, err)
		id.Schedulable = nil
		requireNoError(t, dir.SaveIdentity(id))
	}
	taints := func() string {
		return c.Kubectl(t, "get", "node", plane, "--output", "jsonpath={.spec.taints[*].key}")
	}
	forget()
	c.Edit(t, "replicas: 0", "replicas: 1")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, "the control-plane nodes stay schedulable")
	forget() // Now only the host can tell.
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	if got := taints(); got != "" {
		t.Errorf("the control plane has the taints %s", got)
	}

	c.Edit(t, "controlPlane: {replicas: 1}", "controlPlane: {replicas: 1, schedulable: false}")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Edit(t, ", schedulable: false", "")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	if got := taints(); got != "node-role.kubernetes.io/control-plane" {
		t.Errorf("the control plane has the taints %q", got)
	}
}
