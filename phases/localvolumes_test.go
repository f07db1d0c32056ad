package phases_test

import (
	"testing"

	"clusterctl/components/linux"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
)

func TestOnlyRootOpensTheLocalVolumesOfANode(t *testing.T) {
	for storage, want := range map[string]int{"none": 0, "local-path": 3} {
		c := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 1, 2, "  addons: {storage: "+storage+"}\n"), phasetest.NewSecrets(t))
		closed := 0
		for _, s := range phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Up(), nil)) {
			if s.Want == resource.Resource(resource.Dir{Host: s.Key.Host, Path: linux.LocalVolumeDir, Mode: 0o700, Owner: "root:root"}) {
				closed++
			}
		}
		if closed != want {
			t.Errorf("storage %s: the directory is closed on %d nodes, want %d", storage, closed, want)
		}
	}
}
