//go:build soak

package simulation

import (
	"math/rand/v2"
	"strings"
	"testing"
)

// TestLivenessUnderEachToleratedFault plays every command under every fault of one host.
func TestLivenessUnderEachToleratedFault(t *testing.T) {
	for _, fault := range []string{"power-off", "destroy", "partition", "lose-login"} {
		for _, host := range []string{"w-1", "cp-1"} {
			for command := range strings.FieldsSeq("configure upgrade job:backup job:certificates job:repair rotate:etcd revoke:kubeconfig reboot:w-2 remove:w-1 shrink:cp-2 replace:" + host) {
				actions := []string{"found:3", fault + ":" + host, command}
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

// TestHistoriesOfFreshSeeds plays other seeds in each run. Add the history of a failure to TestHistoriesThatOnceFailed.
func TestHistoriesOfFreshSeeds(t *testing.T) {
	const count = 60
	first := 100_000 + rand.Uint64N(1e9)
	playSeeds(t, first, first+count-1)
}
