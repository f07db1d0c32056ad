package phases_test

import (
	"slices"
	"testing"

	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
)

func TestAnUpgradeDrainsAControlPlaneThatRunsWorkloads(t *testing.T) {
	c, facts := phasetest.Upgrading(t, 1, "")
	c.PlanesRunWorkloads, c.Spec.Spec.ControlPlane.Schedulable = true, new(true)
	steps := nodeSteps(phasetest.PlanOf(t, c, phases.Up(), facts))
	if !slices.Contains(steps, "drain cp-1") || !slices.Contains(steps, "drain worker-1") {
		t.Errorf("steps %v", steps)
	}
}
