//go:build soak

package simulation

import (
	"strings"
	"testing"

	"clusterctl/e2e/suite/resume"
)

// TestLivenessUnderEachToleratedFault plays every command under every fault of one host.
func TestLivenessUnderEachToleratedFault(t *testing.T) {
	const commands = "configure upgrade job:backup job:certificates job:repair rotate:etcd rotate:encryption-key revoke:kubeconfig restore " +
		"reboot:w-2 reboot:BAD replace:w-2 replace:BAD remove:w-1 shrink:MEMBER emergency:revoke emergency:renew emergency:backup emergency:replace"
	for _, c := range []struct{ found, bad, member string }{{"found:3", "w-1", "cp-2"}, {"found:3", "w-2", "cp-2"}, {"found:3", "cp-1", "cp-2"}, {"found:etcd", "etcd-1", "etcd-2"}} {
		for _, fault := range []string{"power-off", "partition", "lose-login"} {
			for command := range strings.FieldsSeq(strings.NewReplacer("BAD", c.bad, "MEMBER", c.member).Replace(commands)) {
				actions := []string{c.found, fault + ":" + c.bad, command}
				t.Run(strings.Join(actions[1:], ","), func(t *testing.T) {
					t.Parallel()
					if broken, log := play(t, actions); broken != "" {
						t.Errorf("%s\nreplay: make history HISTORY='%s'", log, strings.Join(actions, " "))
					}
				})
			}
		}
	}
}

// TestHistoriesOfFreshSeeds plays 30 histories for each of the pool's seeds, which change with the commit and are recorded
// with the result. Add the history of a failure to TestHistoriesThatOnceFailed.
func TestHistoriesOfFreshSeeds(t *testing.T) {
	const perSeed = 30
	first, last := resume.Seeds(t)
	playSeeds(t, first*perSeed, (last+1)*perSeed-1, generate)
}
