package simulation

import (
	"path/filepath"
	"testing"

	"clusterctl/e2e/history"
)

func TestStateRecoveryAfterAMissedRestoreNeedsConfirmation(t *testing.T) {
	scenario(t, func(t *testing.T, s *site) {
		state, older := filepath.Join(s.dir, ".clusterctl"), s.dir+".older"
		s.layOut("cp-1")
		s.exits(0, "up --yes")
		s.exits(0, "etcd backup")
		must(t, history.Copy(older, state))
		s.exits(0, "etcd restore --from latest --yes")
		must(t, history.Copy(state, older))
		s.exits(3, "state recover", "the state is from before a restore")
		s.exits(0, "state recover --yes") // It would be refused if the first run had changed the state.
		s.exits(0, "plan --detailed-exitcode")
	})
}
