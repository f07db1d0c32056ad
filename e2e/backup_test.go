//go:build e2e

package e2e

import (
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

// backupIsRestored after somebody deleted a namespace: what was there comes back, what was written since is gone, and
// pods that both know keep running.
func backupIsRestored(t *testing.T, c *harness.Cluster) {
	c.ImportImage(t, harness.HAWorkers...)
	c.Kubectl(t, "create", "namespace", "shop")
	c.Kubectl(t, "--namespace", "shop", "create", "configmap", "prices", "--from-literal=a=1")
	c.Kubectl(t, "run", "stays", "--image="+harness.TestImage, "--image-pull-policy=Never", "--restart=Never")
	defer c.Kubectl(t, "delete", "--ignore-not-found", "--now", "pod/stays", "namespace/shop")
	c.Kubectl(t, "wait", "--for=condition=Ready", "pod/stays", "--timeout=60s")
	started := c.Kubectl(t, "get", "pod", "stays", "--output", "jsonpath={.status.containerStatuses[0].containerID}")
	kept := harness.Decode[harness.BackupsOutput](t, c.CLI(t, "etcd", "backup", c.Spec, "-o", "json").Exits(t, 0))
	if len(kept.Backups) != 1 || kept.Backups[0].Revision == 0 {
		t.Fatalf("backups %+v", kept)
	}
	if timers := c.Shell(t, harness.HAPlanes[0], "systemctl is-active etcd-backup.timer etcd-drill.timer && systemctl start etcd-backup.service && systemctl start etcd-drill.service"); timers != "active\nactive" {
		t.Errorf("timers are %s", timers)
	}
	c.CLI(t, "status", c.Spec).Exits(t, 0).Says(t, "Last successful etcd restore test: ")
	c.CLI(t, "etcd", "restore", c.Spec, "--from", "latest", "--verify-only").Exits(t, 0).Says(t, "The backup can be restored: revision ")
	if left := c.Shell(t, harness.HAPlanes[0], "ls /var/tmp | grep etcd- || :"); left != "" {
		t.Errorf("a proof leaves %s", left)
	}
	c.Kubectl(t, "delete", "namespace", "shop")
	c.Kubectl(t, "create", "configmap", "later", "--from-literal=a=1")
	client := harness.StartClient(t, c.BalancedClient(t, harness.HAWorkers[0]), 50*time.Millisecond, 0)

	c.CLI(t, "etcd", "restore", c.Spec, "--from", harness.HAPlanes[0]+":latest", "--yes").Exits(t, 0).Says(t, "now lost; configmaps", "default/later")

	t.Log(client.End()) // how long nobody could write
	if got := c.Kubectl(t, "--namespace", "shop", "get", "configmap", "prices", "--output", "jsonpath={.data.a}"); got != "1" {
		t.Errorf("the deleted object is %q", got)
	}
	if got := c.Kubectl(t, "get", "configmap", "later", "--ignore-not-found"); got != "" {
		t.Errorf("what was written later is there still: %s", got)
	}
	if now := c.Kubectl(t, "get", "pod", "stays", "--output", "jsonpath={.status.containerStatuses[0].containerID}"); now != started {
		t.Errorf("a pod was restarted: %s, before %s", now, started)
	}
	c.VerifyHA(t)
}
