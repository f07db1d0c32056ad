//go:build e2e

package e2e

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"clusterctl/provision/event"
	"clusterctl/provision/local"
	"clusterctl/provision/spec"
)

// etcdAnswer is what "etcd status -o json" says.
type etcdAnswer struct {
	Quorum  string
	Members []struct {
		Name, Role, Version string
		Revision            int64
		SyncSeconds         float64
	}
	Findings []findingAnswer
}

type backupsAnswer struct {
	Backups []struct {
		Path     string
		Revision int64
	}
}

// backupIsRestored after somebody deleted a namespace: what was there comes back, what was written since is gone, and
// pods that both know keep running.
func backupIsRestored(t *testing.T, c *cluster) {
	c.importImage(t, workers...)
	c.kubectl(t, "create", "namespace", "shop")
	c.kubectl(t, "--namespace", "shop", "create", "configmap", "prices", "--from-literal=a=1")
	c.kubectl(t, "run", "stays", "--image="+testImage, "--image-pull-policy=Never", "--restart=Never")
	defer c.kubectl(t, "delete", "--ignore-not-found", "--now", "pod/stays", "namespace/shop")
	c.kubectl(t, "wait", "--for=condition=Ready", "pod/stays", "--timeout=60s")
	started := c.kubectl(t, "get", "pod", "stays", "--output", "jsonpath={.status.containerStatuses[0].containerID}")
	kept := decode[backupsAnswer](t, c.cli(t, "etcd", "backup", c.spec, "-o", "json").exits(t, 0))
	if len(kept.Backups) != 1 || kept.Backups[0].Revision == 0 {
		t.Fatalf("backups %+v", kept)
	}
	if timers := c.sh(t, planes[0], "systemctl is-active etcd-backup.timer etcd-drill.timer && systemctl start etcd-backup.service && systemctl start etcd-drill.service"); timers != "active\nactive" {
		t.Errorf("timers are %s", timers)
	}
	c.cli(t, "status", c.spec).exits(t, 0).says(t, "Last successful etcd restore test: ")
	c.cli(t, "etcd", "restore", c.spec, "--from", "latest", "--verify-only").exits(t, 0).says(t, "The backup can be restored: revision ")
	if left := c.sh(t, planes[0], "ls /var/tmp | grep etcd- || :"); left != "" {
		t.Errorf("a proof leaves %s", left)
	}
	c.kubectl(t, "delete", "namespace", "shop")
	c.kubectl(t, "create", "configmap", "later", "--from-literal=a=1")
	client := startClient(t, c.balancedClient(t, workers[0]), 50*time.Millisecond, 0)

	c.cli(t, "etcd", "restore", c.spec, "--from", planes[0]+":latest", "--yes").exits(t, 0).says(t, "now lost; configmaps", "default/later")

	t.Log(client.End()) // how long nobody could write
	if got := c.kubectl(t, "--namespace", "shop", "get", "configmap", "prices", "--output", "jsonpath={.data.a}"); got != "1" {
		t.Errorf("the deleted object is %q", got)
	}
	if got := c.kubectl(t, "get", "configmap", "later", "--ignore-not-found"); got != "" {
		t.Errorf("what was written later is there still: %s", got)
	}
	if now := c.kubectl(t, "get", "pod", "stays", "--output", "jsonpath={.status.containerStatuses[0].containerID}"); now != started {
		t.Errorf("a pod was restarted: %s, before %s", now, started)
	}
	c.whole(t)
}

// lostControlPlanesComeBack though all of their machines are gone: the backup, the state and one command are enough, and
// pods on workers do not notice.
func lostControlPlanesComeBack(t *testing.T, c *cluster) {
	c.importImage(t, workers...)
	c.kubectl(t, "run", "survivor", "--image="+testImage, "--image-pull-policy=Never", "--restart=Never")
	defer c.kubectl(t, "delete", "--ignore-not-found", "--now", "pod/survivor")
	c.kubectl(t, "wait", "--for=condition=Ready", "pod/survivor", "--timeout=60s")
	container := "crictl ps --quiet --name survivor"
	host := c.kubectl(t, "get", "pod", "survivor", "--output", "jsonpath={.spec.nodeName}")
	started := c.sh(t, host, container)
	c.cli(t, "etcd", "backup", c.spec).exits(t, 0)
	for _, name := range planes {
		c.destroy(t, name)
	}
	if c.sh(t, host, container) != started {
		t.Error("the pod ended with the control planes")
	}
	c.cli(t, "etcd", "restore", c.spec, "--from", "latest", "--yes").exits(t, 0)
	if now := c.sh(t, host, container); now != started || started == "" {
		t.Errorf("the pod's container is %q, before %q", now, started)
	}
	c.whole(t)
}

// whole holds that nothing is to be done, and that etcd is healthy.
func (c *cluster) whole(t *testing.T) {
	t.Helper()
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0)
	seen := decode[etcdAnswer](t, c.cli(t, "etcd", "status", c.spec, "-o", "json").exits(t, 0))
	if !strings.HasSuffix(seen.Quorum, "1 may fail") || len(seen.Members) != len(planes) {
		t.Errorf("etcd: %+v", seen)
	}
	for _, m := range seen.Members {
		if m.Version == "" || m.Revision == 0 || m.SyncSeconds == 0 {
			t.Errorf("member %+v", m)
		}
	}
}

// destroy deletes a host as a broken machine is gone: nobody was asked before.
func (c *cluster) destroy(t *testing.T, name string) {
	t.Helper()
	s, err := spec.Load(c.spec)
	if err != nil {
		t.Fatal(err)
	}
	p := local.New(local.Options{StateDir: c.stateDir(), CacheDir: shared.cache, Runc: shared.runc, Log: slog.New(slog.NewTextHandler(t.Output(), nil))})
	if err := p.Discard(t.Context(), s, name, event.Discard); err != nil {
		t.Fatal(err)
	}
	c.opening.Lock()
	defer c.opening.Unlock()
	if c.hosts != nil { // the connections lead to a machine that is gone
		c.hosts.Close()
		c.hosts = nil
	}
}
