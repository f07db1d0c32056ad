//go:build e2e

package local

import (
	"errors"
	"testing"
)

// The kernel deletes the interfaces of a namespace in the background. Their peers can disappear at any point of the repair.
func TestNetworkRepairToleratesDisappearingInterfaces(t *testing.T) {
	l, err := newLayout(newCluster("e2e-vanish", 3))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		err := removeSwitch(l)
		for _, h := range l.hosts.Hosts {
			err = errors.Join(err, removePort(l, h.Name))
		}
		if err != nil {
			t.Error(err)
		}
	})
	for round := range 50 {
		if err := errors.Join(removeSwitch(l), ensureSwitch(l)); err != nil {
			t.Fatalf("round %d: %v", round, err)
		}
		results := make(chan error)
		for _, h := range l.hosts.Hosts {
			go func() { results <- ensurePort(l, h) }()
		}
		for range l.hosts.Hosts {
			if err := <-results; err != nil {
				t.Errorf("round %d: %v", round, err)
			}
		}
	}
}
