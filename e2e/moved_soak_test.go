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
)

// TestAllEtcdMembersMove follows the advice that up gives, and loses no write, although the first member lags behind.
func TestAllEtcdMembersMove(t *testing.T) {
	const name = "e2e-moved"
	r := newRack(t, "e2e-van")
	r.known.Spec.Workers = nil
	inv := r.machines(t, "e2e-van-1", "e2e-van-2", "e2e-van-3")
	if err := os.RemoveAll(filepath.Join(shared.work, name)); err != nil { // state of machines that no longer exist
		t.Fatal(err)
	}
	c := newCluster(t, name, replace(t, r.spec(name, inv), "workers: [{name: default, hosts: []}]", "addons: {metrics: none}"))
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	first, last := inv.Hosts[0], inv.Hosts[2]
	c.sh(t, first.Name, "systemctl kill --signal=KILL kube-apiserver; systemctl stop kube-apiserver etcd")
	c.kubectl(t, "create", "configmap", "last-write")
	address := last.Address
	for _, h := range inv.Hosts {
		address = address.Next()
		c.sh(t, h.Name, fmt.Sprintf("systemctl stop etcd && ip addr add %s/32 dev eth0", address))
		c.edit(t, h.Address.String()+"}", fmt.Sprintf("%s, privateAddress: %s }", h.Address, address))
	}
	c.cli(t, "up", c.spec, "--yes").exits(t, 3).says(t, "clusterctl etcd restore "+c.spec+" --from members")
	c.cli(t, "etcd", "restore", c.spec, "--from", "members", "--yes").exits(t, 0)
	c.kubectl(t, "get", "configmap", "last-write")
	c.whole(t)

	t.Run("OneMemberWithDataIsEnough", func(t *testing.T) {
		c.kubectl(t, "create", "configmap", "before-the-loss")
		for _, h := range inv.Hosts[:2] {
			c.sh(t, h.Name, "systemctl stop etcd && rm -rf /var/lib/etcd/member")
		}
		c.cli(t, "etcd", "restore", c.spec, "--from", "members", "--yes").exits(t, 0).says(t, first.Name+" has no etcd data")
		c.kubectl(t, "get", "configmap", "before-the-loss")
		c.whole(t)
	})

	t.Run("BackupsContinueDuringDaemonReloads", func(t *testing.T) {
		c.edit(t, "  addons:", "  etcd: {backupEvery: 1m}\n  addons:")
		c.cli(t, "up", c.spec, "--yes").exits(t, 0)
		eventually(t, 4*time.Minute, "two backups exist", func(ctx context.Context) error {
			out, err := c.try(ctx, first.Name, "systemctl daemon-reload && ls /var/lib/etcd/backups/*.db")
			if err == nil && len(strings.Fields(out)) < 2 {
				err = fmt.Errorf("only %s", out)
			}
			return err
		})
	})
}
