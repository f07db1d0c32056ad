//go:build soak

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

// TestAllEtcdMembersMove follows the advice that up gives, and loses no write, although the first member lags behind.
func TestAllEtcdMembersMove(t *testing.T) {
	const name = "e2e-moved"
	r := harness.NewRack(t, "e2e-van")
	r.Layout.Spec.Workers = nil
	inv := r.Machines(t, "e2e-van-1", "e2e-van-2", "e2e-van-3")
	if err := os.RemoveAll(filepath.Join(harness.Paths.Work, name)); err != nil { // state of machines that no longer exist
		t.Fatal(err)
	}
	c := harness.NewCluster(t, name, harness.Replace(t, r.Spec(name, inv), "workers: [{name: default, hosts: []}]", "addons: {metrics: none}"))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	first, last := inv.Hosts[0], inv.Hosts[2]
	c.Shell(t, first.Name, "systemctl kill --signal=KILL kube-apiserver; systemctl stop kube-apiserver etcd")
	c.Kubectl(t, "create", "configmap", "last-write")
	address := last.Address
	for _, h := range inv.Hosts {
		address = address.Next()
		c.Shell(t, h.Name, fmt.Sprintf("systemctl stop etcd && ip addr add %s/32 dev eth0", address))
		c.Edit(t, h.Address.String()+"}", fmt.Sprintf("%s, privateAddress: %s }", h.Address, address))
	}
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 3).Says(t, "clusterctl etcd restore "+c.Spec+" --from members")
	c.CLI(t, "etcd", "restore", c.Spec, "--from", "members", "--yes").Exits(t, 0)
	c.Kubectl(t, "get", "configmap", "last-write")
	c.VerifyHA(t)

	t.Run("OneMemberWithDataIsEnough", func(t *testing.T) {
		c.Kubectl(t, "create", "configmap", "before-the-loss")
		for _, h := range inv.Hosts[:2] {
			c.Shell(t, h.Name, "systemctl stop etcd && rm -rf /var/lib/etcd/member")
		}
		c.CLI(t, "etcd", "restore", c.Spec, "--from", "members", "--yes").Exits(t, 0).Says(t, first.Name+" has no etcd data")
		c.Kubectl(t, "get", "configmap", "before-the-loss")
		c.VerifyHA(t)
	})

	t.Run("BackupsContinueDuringDaemonReloads", func(t *testing.T) {
		c.Edit(t, "  addons:", "  etcd: {backupEvery: 1m}\n  addons:")
		c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
		harness.Eventually(t, 4*time.Minute, "two backups exist", func(ctx context.Context) error {
			out, err := c.TryShell(ctx, first.Name, "systemctl daemon-reload && ls /var/lib/etcd/backups/*.db")
			if err == nil && len(strings.Fields(out)) < 2 {
				err = fmt.Errorf("only %s", out)
			}
			return err
		})
	})
}
