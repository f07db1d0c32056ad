//go:build long

package e2e

import (
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

// lostMajorityIsRestored powers off two of three control planes. The survivor has writes that no backup has.
func lostMajorityIsRestored(t *testing.T, s *damageSite, c *harness.Cluster) {
	lost, survivor := s.planes[:2], s.planes[2]
	c.Shell(t, survivor, "systemctl start etcd-backup.service")
	c.Kubectl(t, "create", "configmap", "after-the-backup")
	client := harness.StartClient(t, c.BalancedClient(t, s.workers[1]), 200*time.Millisecond, 0)
	for _, name := range lost {
		s.rack.PowerOff(t, name)
	}
	if report := c.CLI(t, "doctor", c.Spec).Says(t, "--from members"); strings.Contains(report.Stdout, ":latest") {
		t.Errorf("doctor recommends a backup:\n%s", report.Stdout)
	}
	s.listPlanes(t, survivor)
	c.CLI(t, "etcd", "restore", c.Spec, "--from", survivor+":latest").Exits(t, 3).Says(t, "the etcd member on "+survivor+" has newer data (revision ")
	c.CLI(t, "etcd", "restore", c.Spec, "--from", "members", "--yes").Exits(t, 0)
	c.Kubectl(t, "get", "configmap", "after-the-backup")
	t.Log(client.End())
}
