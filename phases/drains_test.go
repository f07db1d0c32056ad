package phases_test

import (
	"slices"
	"testing"

	"clusterctl/components/release"
	"clusterctl/phases"
	"clusterctl/phases/phasetest"
)

func TestDrainOfAControlPlaneMayFailOnlyOnOlderClusters(t *testing.T) {
	older := release.Format{Version: release.Format7, Created: release.Format7}
	for _, tt := range []struct {
		format  release.Format
		workers int
		policy  string
		want    []string
	}{
		{older, 2, "", []string{"cp-1"}},
		{older, 1, "", []string{"cp-1", "worker-1"}},
		{older, 1, "  upgradePolicy: {stuckBudget: stop}\n", nil},
		{release.NewFormat(), 1, "", nil},
	} {
		c, facts := phasetest.Upgrading(t, tt.workers, tt.policy)
		c.Format, c.PlanesRunWorkloads, c.Spec.Spec.ControlPlane.Schedulable = tt.format, true, new(true)
		steps := nodeSteps(phasetest.PlanOf(t, c, phases.Up(), facts))
		for _, name := range []string{"cp-1", "worker-1"} {
			h, _ := c.Inventory.Get(name)
			if !slices.Contains(steps, "drain "+name) || c.DrainMayFail(h) != slices.Contains(tt.want, name) {
				t.Errorf("%+v: the drain of %s may fail: %t; steps %v", tt, name, c.DrainMayFail(h), steps)
			}
		}
	}
}
