//go:build long

package e2e

import "testing"

func TestHarmfulChangesStopAtOneHost(t *testing.T) {
	t.Parallel()
	c := newTrialCluster(t, "harm", "10.89.12", 1)
	for _, change := range commonHarmfulChanges() {
		t.Run(change.name, func(t *testing.T) { c.try(t, change) })
	}
}
