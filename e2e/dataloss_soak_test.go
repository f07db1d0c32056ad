//go:build soak

package e2e

import (
	"context"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

// TestDefaultsLoseNoData runs the commands that could delete a machine or etcd's data as a side effect.
func TestDefaultsLoseNoData(t *testing.T) {
	newTwoNodeCluster(t).Run(t, []harness.Scenario{
		{Name: "UnmountedEtcdDiskIsNotRestoredOver", Run: unmountedEtcdDiskIsNotRestoredOver},
		{Name: "CoveredEtcdDataIsNotRestoredOver", Run: coveredEtcdDataIsNotRestoredOver},
		{Name: "LatestKeepsANewerBackup", Run: latestKeepsANewerBackup},
		{Name: "MachineWithAVolumeNeedsItsName", Run: machineWithAVolumeNeedsItsName},
	})
}

func unmountedEtcdDiskIsNotRestoredOver(t *testing.T, c *harness.Cluster) {
	const advice = "mount the disk at /var/lib/etcd"
	c.CLI(t, "etcd", "backup", c.Spec).Exits(t, 0)
	c.Kubectl(t, "create", "configmap", "after-the-backup")
	c.Shell(t, truePlane, `systemctl stop etcd && mkdir /srv/disk && mount --bind /var/lib/etcd /srv/disk && umount /var/lib/etcd &&
		echo '/srv/disk /var/lib/etcd none bind,nofail 0 0' >>/etc/fstab && systemctl start --no-block etcd`)
	c.CLI(t, "doctor", c.Spec).Exits(t, 1).Says(t, advice)
	c.CLI(t, "etcd", "restore", c.Spec, "--from", "latest", "--yes").Exits(t, 1).Says(t, advice)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, advice)
	c.Shell(t, truePlane, "test ! -e /var/lib/etcd/member && mount /var/lib/etcd")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Kubectl(t, "get", "configmap", "after-the-backup")
	c.AwaitHealthy(t)
}

func coveredEtcdDataIsNotRestoredOver(t *testing.T, c *harness.Cluster) {
	const advice = "unmount /var/lib/etcd"
	c.CLI(t, "etcd", "backup", c.Spec).Exits(t, 0)
	c.Kubectl(t, "create", "configmap", "under-the-mount")
	c.Shell(t, truePlane, "mount -t tmpfs new /var/lib/etcd")
	c.CLI(t, "etcd", "restore", c.Spec, "--from", "latest", "--yes").Exits(t, 1).Says(t, advice)
	c.Shell(t, truePlane, "systemctl stop etcd && systemctl start --no-block etcd")
	report := harness.Decode[struct {
		NextSteps []struct {
			Action       string
			DiscardsData bool
		}
	}](t, c.CLI(t, "doctor", c.Spec, "-o", "json").Exits(t, 1))
	for i, step := range report.NextSteps {
		if step.DiscardsData || i == 0 && !strings.HasPrefix(step.Action, advice) {
			t.Errorf("step %d: %s", i+1, step.Action)
		}
	}
	c.CLI(t, "etcd", "restore", c.Spec, "--from", "latest", "--yes").Exits(t, 1).Says(t, advice)
	c.CLI(t, "replace", c.Spec, truePlane, "--force", "--yes").Says(t, advice)
	c.Shell(t, truePlane, "umount /var/lib/etcd")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Kubectl(t, "get", "configmap", "under-the-mount")
	c.AwaitHealthy(t)
}

func latestKeepsANewerBackup(t *testing.T, c *harness.Cluster) {
	c.CLI(t, "etcd", "backup", c.Spec).Exits(t, 0)
	c.Kubectl(t, "create", "configmap", "only-on-the-host")
	c.Shell(t, truePlane, "systemctl start etcd-backup.service")
	c.CLI(t, "etcd", "backups", c.Spec).Exits(t, 0).Says(t, truePlane+":etcd-")
	c.CLI(t, "etcd", "restore", c.Spec, "--from", "latest", "--yes").Exits(t, 3).Says(t, "has newer data", "--from "+truePlane+":latest", "/backups/etcd-")
	c.CLI(t, "etcd", "restore", c.Spec, "--from", truePlane+":latest", "--yes").Exits(t, 0)
	c.Kubectl(t, "get", "configmap", "only-on-the-host")
	c.AwaitHealthy(t)
}

func machineWithAVolumeNeedsItsName(t *testing.T, c *harness.Cluster) {
	hasData := func() { c.Shell(t, trueWorker, "test -s /srv/data") }
	c.Shell(t, trueWorker, "echo kept >/srv/data")
	bindVolume(t, c, trueWorker)
	c.CLI(t, "down", c.Spec).Says(t, "PVC default/data")
	c.Kubectl(t, "delete", "pvc/data") // The volume is retained.
	c.CLI(t, "replace", c.Spec, trueWorker, "--force", "--yes").Exits(t, 1).Says(t, "PersistentVolume data", "--allow-remove "+trueWorker)

	c.Edit(t, "- name: default\n      replicas: 1", "- name: default\n      replicas: 0")
	c.Edit(t, "\nspec:\n", "\nspec:\n  host: {ignorePreflight: [local-volumes]}\n")
	c.CLI(t, "certs", "rotate", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "certs", "rotate", c.Spec, "--ca", "front-proxy", "--yes").Exits(t, 0).Says(t, "leaves it in the cluster")
	api := c.Client(t)
	harness.Eventually(t, time.Minute, "the worker is Ready", func(ctx context.Context) error { return c.NodesReady(ctx, api, truePlane, trueWorker) })
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, "PersistentVolume data", "--allow-remove "+trueWorker)
	c.CLI(t, "certs", "revoke", c.Spec, "--leaked", "worker", "--yes").Exits(t, 0).Says(t, "the machine of "+trueWorker+" is kept with its disks")
	c.CLI(t, "certs", "rotate", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, "PersistentVolume data")
	hasData()

	c.CLI(t, "up", c.Spec, "--yes", "--allow-remove", trueWorker).Exits(t, 0)
	c.Kubectl(t, "delete", "pv/data")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}
