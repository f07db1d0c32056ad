//go:build long

package e2e

import (
	"slices"
	"testing"

	"clusterctl/e2e/harness"
)

// The hosts of TestLifecycle.
var (
	lifePlanes  = []string{"cp-1", "cp-2", "cp-3"}
	lifeWorkers = []string{"e2e-life-rack-default-1", "e2e-life-rack-default-2"}
	lifeHosts   = slices.Concat(lifePlanes, lifeWorkers)
)

// TestLifecycle founds, grows, upgrades, fails over, rotates, repairs and restores one cluster, while clients write to it.
func TestLifecycle(t *testing.T) {
	s := foundSite(t, "e2e-life", harness.FormerVersion, 1, len(lifeWorkers))
	ledger := s.StartLedger(t)
	s.grow(t)
	if acknowledged, lost := ledger.Close(t); lost > 0 {
		t.Errorf("%d of %d acknowledged writes were lost while the control plane grew", lost, acknowledged)
	}
	s.Run(t, []harness.Scenario{
		{Name: "KilledUpgradeResumes", Run: upgradeUnderLoad},
		{Name: "EtcdLeaderIsLost", Needs: "KilledUpgradeResumes", Run: harness.With(s, leaderIsLost)},
		{Name: "EtcdMemberIsIsolated", Run: memberIsIsolated},
		{Name: "KilledRotationOfAllKeysResumes", Run: everyKeyIsReplaced},
		s.scenario(lostDataDisk, "OnTheFounder", s.planes[0]),
		{Name: "LostMajorityIsRestored", Run: harness.With(s, lostMajorityIsRestored)},
	})
}
