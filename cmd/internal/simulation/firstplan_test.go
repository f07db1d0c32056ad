package simulation

import (
	"path/filepath"
	"testing"

	"clusterctl/e2e/history"
)

func TestFirstPlanChecksHostsWithoutABundle(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.layOut("cp-1 w-1")
		unbuilt := " --bundle-dir " + t.TempDir()
		s.exits(2, "plan --detailed-exitcode"+unbuilt, "is not built yet", "cp-1", "w-1")
		s.exits(1, "plan --out "+filepath.Join(t.TempDir(), "plan.json")+unbuilt, "clusterctl bundle build")
		s.Inflict(history.LoseLogin, "w-1")
		s.exits(4, "plan"+unbuilt, "w-1")
	})
}
