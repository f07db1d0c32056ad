//go:build long

package e2e

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"clusterctl/e2e/harness"
	"clusterctl/pki"
)

// The hosts of TestLifecycle.
var (
	lifePlanes  = []string{"cp-1", "cp-2", "cp-3"}
	lifeWorkers = []string{"e2e-life-rack-default-1", "e2e-life-rack-default-2"}
	lifeHosts   = slices.Concat(lifePlanes, lifeWorkers)
)

// TestLifecycle creates, grows, upgrades and fails over one cluster, and rotates its etcd CA, while clients write to it.
func TestLifecycle(t *testing.T) {
	s := foundSite(t, "e2e-life", harness.FormerVersion, 1, len(lifeWorkers))
	ledger := s.StartLedger(t)
	s.grow(t)
	if acknowledged, lost := ledger.Close(t); len(lost) > 0 {
		t.Errorf("%d of %d acknowledged writes were lost while the control plane grew", len(lost), acknowledged)
	}
	s.Run(t, []harness.Scenario{
		{Name: "KilledUpgradeResumes", Run: upgradeUnderLoad},
		{Name: "EtcdLeaderIsLost", Needs: "KilledUpgradeResumes", Run: harness.With(s, leaderIsLost)},
		{Name: "EtcdMemberIsIsolated", Run: memberIsIsolated},
		{Name: "EtcdCAIsRotated", Run: etcdCAIsRotated},
	})
}

// etcdCAIsRotated replaces the CA that the members, the etcd balancers and the API servers share.
func etcdCAIsRotated(t *testing.T, c *harness.Cluster) {
	before := c.Secrets(t).Trusted(pki.EtcdCA)
	client := harness.StartClient(t, c.BalancedClient(t, lifeWorkers[1]), 100*time.Millisecond, time.Second)
	c.CLI(t, "certs", "rotate", c.Spec, "--ca", "etcd", "--yes").Exits(t, 0)
	if seen := harness.StopClient(t, client); seen.Failures > 2 { // Each of the two leader changes can drop a write.
		t.Error(seen)
	}
	if bytes.Contains(c.Secrets(t).Trusted(pki.EtcdCA), before) {
		t.Error("the previous CA is still trusted")
	}
}
