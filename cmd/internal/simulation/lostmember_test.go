package simulation

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"clusterctl/e2e/history"
)

func TestReplaceNamesTheFieldThatAllowsARemoval(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		s.reach(three + " cp-4 cp-5 w-1")
		s.Inflict(history.LoseDisk, "cp-3")
		s.Inflict(history.Destroy, "cp-5") // A replacement leaves the removal of cp-4, which works, to up.
		s.Pass(time.Minute)
		s.layOut(three + " w-1")
		path := filepath.Join(s.dir, "cluster.yaml")
		allowing, err := os.ReadFile(path)
		must(t, err)
		must(t, os.WriteFile(path, regexp.MustCompile(`allowRemove: \[.*?\],`).ReplaceAll(allowing, nil), 0o600))
		s.exits(3, "replace SPEC cp-3 --yes", "to allow this, set spec.allowRemove: [cp-5]; then run the same command again")
		s.layOut(three + " w-1")
		s.exits(0, "replace SPEC cp-3 --yes")
		s.exits(0, "up --yes")
		s.exits(0, "doctor")
	})
}
