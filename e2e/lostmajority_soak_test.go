//go:build soak

package e2e

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/e2e/harness"
	"clusterctl/e2e/history"
	"clusterctl/phases/clients/kube"
	"clusterctl/pki"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
)

// lostMajorityIsRestored powers off two of three control planes. The survivor has writes that no backup has.
func lostMajorityIsRestored(t *testing.T, s *damageSite, c *harness.Cluster) {
	lost, survivor := s.planes[:2], s.planes[2]
	c.Shell(t, survivor, "systemctl start etcd-backup.service")
	c.Kubectl(t, "create", "configmap", "after-the-backup")
	client := harness.StartClient(t, c.BalancedClient(t, s.workers[0]), 200*time.Millisecond, 0)
	for _, name := range lost {
		s.rack.PowerOff(t, name)
	}
	if report := c.CLI(t, "doctor", c.Spec).Says(t, "--from members"); strings.Contains(report.Stdout, ":latest") {
		t.Errorf("doctor recommends a backup:\n%s", report.Stdout)
	}
	s.listPlanes(t, survivor)
	c.CLI(t, "etcd", "restore", c.Spec, "--from", survivor+":latest").Exits(t, 3).Says(t, "the etcd member on "+survivor+" has newer data (revision ", "to keep that data: ")
	c.CLI(t, "etcd", "restore", c.Spec, "--from", "members", "--yes").Exits(t, 0)
	c.Kubectl(t, "get", "configmap", "after-the-backup")
	t.Log(client.End())

	for _, name := range lost {
		s.rack.PowerOn(t, name)
	}
	machine, _ := s.machines.Get(lost[0])
	returned := sshhost.New(machine, sshhost.Options{})
	defer func() { _ = returned.Close() }()
	harness.Eventually(t, 2*time.Minute, "the second etcd cluster has a quorum", func(ctx context.Context) error {
		_, err := returned.Run(ctx, host.Cmd{Args: []string{"sh", "-c", components.Etcdctl + " endpoint health"}, Root: true})
		return err
	})
	s.listPlanes(t, s.planes...)
	c.CLI(t, "up", c.Spec, "--yes").Says(t, "remove cp-1, cp-2 from the spec")
	s.listPlanes(t, survivor)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
	defer cancel()
	if kube.ReadyAt(ctx, returned.Dial, c.Secrets(t).Trusted(pki.ClusterCA), components.APIServerPort, "/readyz") == nil {
		t.Errorf("the API server on %s serves the superseded data", lost[0])
	}
	said := c.FollowDoctor(t, history.Diagnosis{Names: []string{"a second etcd cluster"}}.Judge, "a second etcd cluster exists on cp-1, cp-2", "stop the second cluster, save its data and clean up its hosts: clusterctl up ")
	if saved, _ := filepath.Glob(filepath.Join(c.StateDir(), "backups", "*superseded*.db")); len(saved) != len(lost) {
		t.Errorf("the saved databases are %q:\n%s", saved, said)
	}
	c.Kubectl(t, "get", "configmap", "after-the-backup")
}
