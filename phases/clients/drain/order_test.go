package drain_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	policyv1 "k8s.io/api/policy/v1"

	"clusterctl/phases/clients/drain"
	"clusterctl/provision/event"
)

func TestDrainKeepsTheOperatorUntilItsPodCanLeave(t *testing.T) {
	for switchover, want := range map[time.Duration][]string{
		10 * time.Second: {"evict db-1", "evict operator"},
		3 * time.Minute:  {"evict operator", "evict db-1"}, // The hold ends, in case the operator waits for another pod.
	} {
		synctest.Test(t, func(t *testing.T) {
			primary := pod("db-1", "Cluster")
			primary.OwnerReferences[0].APIVersion = "postgresql.cnpg.io/v1"
			kept, began := map[string]bool{}, time.Now()
			api, log := cluster(kept, node("w1"), pod("operator", "ReplicaSet"), primary)
			onEviction(api, func(*policyv1.Eviction) (bool, error) {
				kept["db-1"] = time.Since(began) < switchover
				return false, nil
			})
			must(t, drain.Node(t.Context(), api, "w1", drain.Options{Timeout: 5 * time.Minute}, event.Discard))
			if !slices.Equal(*log, want) {
				t.Errorf("with a switchover of %v: %v, want %v", switchover, *log, want)
			}
		})
	}
}
