package harness

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/tenant"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
)

// History is a cluster on SSH hosts: a control-plane node, then workers that can leave and rejoin.
type History struct {
	*Cluster
	Machines []*HistoryHost
	Backups  []HistoryBackup
	Version  string     // of Kubernetes, in the spec
	free     netip.Addr // the next unused node address
	Edited   bool       // the spec has changed since the last up

	rack    *Rack
	maxPods int            // of the kubelets
	chart   *tenant.Values // nil without a tenant
	writer  *tenant.Client // nil without a tenant
}

// HistoryBackup is an etcd snapshot and the Kubernetes version that it was taken at.
type HistoryBackup struct{ Path, Version string }

type HistoryHost struct {
	inventory.Host
	shell    host.Host
	private  netip.Addr // the node's address; the SSH address never changes
	Member   bool
	hasImage bool
}

// linkKubeletDir puts the kubelet's directory behind a symlink, on the same file system as a volume.
const linkKubeletDir = `mkdir /data && mount --make-private /var/lib/kubelet && mount --bind /var/lib/kubelet /data && mount --make-shared /data &&
umount /var/lib/kubelet && rmdir /var/lib/kubelet && ln -s /data/kubelet /var/lib/kubelet &&
umask 022 && mkdir -p /data/kubelet /data/volumes/volume && echo intact >/data/volumes/volume/canary`

// bootScript restores the mounts of linkKubeletDir after a reboot. The local provider follows the
// symlink, so it has mounted the disk on /data/kubelet.
const bootScript = `set -e
mount --make-private /data/kubelet
mount --bind /data/kubelet /mnt
umount /data/kubelet
mount --bind /mnt /data
umount /mnt
mount --make-shared /data`

const installBootScript = `cat >/etc/history.sh <<'END'
` + bootScript + `
END
cat >/etc/systemd/system/history.service <<'END'
[Unit]
DefaultDependencies=no
Before=sysinit.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh /etc/history.sh
[Install]
WantedBy=sysinit.target
END
systemctl enable --no-reload history.service`

// newHistory creates the machines and the spec. The last worker is not in the spec.
func newHistory(t *testing.T, version string, workers int) *History {
	t.Helper()
	const name = "e2e-history"
	r := NewRack(t, "e2e-past")
	r.Layout.Spec.Workers[0].Replicas = workers
	inv := r.Machines(t, "e2e-past-cp-1")
	pool := host.NewPool(inv, sshhost.NewFleet(sshhost.Options{}).Open)
	t.Cleanup(func() { _ = pool.Close() })
	if err := os.RemoveAll(filepath.Join(Paths.Work, name)); err != nil { // state of machines that no longer exist
		t.Fatal(err)
	}
	h := &History{Cluster: NewCluster(t, name, ""), free: inv.Hosts[0].Address.Next(), Version: version, rack: r, maxPods: 100}
	for i, machine := range inv.Hosts {
		shell, err := pool.Get(machine.Name)
		if err != nil {
			t.Fatal(err)
		}
		m := &HistoryHost{Host: machine, shell: shell, Member: i < workers}
		h.Machines = append(h.Machines, m)
		m.Run(t, linkKubeletDir)
		m.Run(t, installBootScript)
		h.ChangeAddress(t, m)
	}
	return h
}

func (h *History) begin(t *testing.T) {
	t.Helper()
	h.Up(t)
	h.Kubectl(t, "apply", "--filename", Manifest(t, "canary.yaml"))
	h.Verify(t)
	h.BackUp(t)
}

func (m *HistoryHost) try(ctx context.Context, script string) (string, error) {
	out, err := m.shell.Run(ctx, host.Cmd{Args: []string{"sh", "-c", script}})
	return strings.TrimSpace(string(out.Stdout)), err
}

func (m *HistoryHost) Run(t *testing.T, script string) string {
	t.Helper()
	out, err := m.try(t.Context(), script)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func (h *History) Members() []*HistoryHost {
	return slices.DeleteFunc(slices.Clone(h.Machines), func(m *HistoryHost) bool { return !m.Member })
}

func (h *History) writeSpec(t *testing.T) {
	t.Helper()
	var hosts []string
	var addresses []netip.Addr
	for _, m := range h.Members() {
		hosts = append(hosts, fmt.Sprintf("{name: %s, address: %s, privateAddress: %s}", m.Name, m.Address, m.private))
		addresses = append(addresses, m.private)
	}
	if h.writer != nil {
		h.writer.SetNodes(addresses)
	}
	charts := ""
	if h.chart != nil {
		charts = ", charts: [" + h.chart.Release() + "]"
	}
	login := h.Machines[0].SSH
	h.Write(t, fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: %s}
spec:
  kubernetes: {version: %s, kubeletConfig: {maxPods: %d}}
  provider: {ssh: {user: root, keyPath: %s, knownHostsPath: %s}}
  addons: {metrics: none%s}
  controlPlane: {hosts: [%s]}
  workers: [{name: default, hosts: [%s]}]
`, h.Name, h.Version, h.maxPods, login.KeyPath, login.KnownHostsPath, charts, hosts[0], strings.Join(hosts[1:], ", ")))
	h.Edited = true
}

func (h *History) Up(t *testing.T) {
	t.Helper()
	h.CLI(t, "up", h.Spec, "--yes").Exits(t, 0)
	h.Edited = false
	for _, m := range h.Machines {
		if m.Member && !m.hasImage {
			h.ImportImage(t, m.Name)
		}
		m.hasImage = m.Member
	}
}

// Toggle adds a worker to the spec, or removes it.
func (h *History) Toggle(t *testing.T, m *HistoryHost) {
	m.Member = !m.Member
	t.Logf("event: %s is in the spec: %t", m.Name, m.Member)
	h.writeSpec(t)
}

func (h *History) ChangeAddress(t *testing.T, m *HistoryHost) {
	t.Logf("event: %s gets address %s", m.Name, h.free)
	if m.private.IsValid() {
		m.Run(t, fmt.Sprintf("ip addr del %s/32 dev eth0", m.private))
	}
	m.private, h.free = h.free, h.free.Next()
	m.Run(t, fmt.Sprintf("ip addr add %s/32 dev eth0", m.private))
	h.writeSpec(t)
}

func (h *History) Restart(t *testing.T, m *HistoryHost, unit string) {
	t.Logf("event: restart %s on %s", unit, m.Name)
	m.Run(t, "systemctl restart --no-block "+unit) // without its Node, flanneld would not finish starting
}

func (h *History) BackUp(t *testing.T) {
	t.Logf("event: take backup %d", len(h.Backups))
	answer := Decode[BackupsOutput](t, h.CLI(t, "etcd", "backup", h.Spec, "-o", "json").Exits(t, 0))
	h.Backups = append(h.Backups, HistoryBackup{answer.Backups[0].Path, h.Version})
}

// Restore also returns the cluster to the Kubernetes version of the backup.
func (h *History) Restore(t *testing.T, backup int) {
	t.Logf("event: restore backup %d of %s", backup, h.Backups[backup].Version)
	if version := h.Backups[backup].Version; version != h.Version {
		h.Version = version
		h.writeSpec(t)
		h.Edited = false // The restore applies the spec.
	}
	h.CLI(t, "etcd", "restore", h.Spec, "--from", h.Backups[backup].Path, "--yes").Exits(t, 0)
}

// Verify requires pod-to-pod traffic, an empty plan, intact volumes and all acknowledged writes of the tenant.
func (h *History) Verify(t *testing.T) {
	t.Helper()
	api := h.Client(t)
	Eventually(t, 3*time.Minute, "every pod reads its volume and reaches every pod", func(ctx context.Context) error {
		pods, err := api.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: "app=canary"})
		if err != nil {
			return err
		}
		return h.podsConnect(ctx, pods.Items)
	})
	if h.writer != nil {
		h.verifyTenant(t)
	}
	h.CLI(t, "plan", h.Spec, "--detailed-exitcode").Exits(t, 0)
	h.verifyVolumes(t)
}

func (h *History) podsConnect(ctx context.Context, pods []corev1.Pod) error {
	script, want := `c=$(crictl ps --quiet --latest --state running --name canary) && crictl exec "$c" /testpod read /volume/canary`, "intact"
	for _, m := range h.Members() {
		i := slices.IndexFunc(pods, func(p corev1.Pod) bool { return p.Spec.NodeName == m.Name && p.Status.Phase == corev1.PodRunning })
		if i < 0 {
			return fmt.Errorf("no pod runs on %s", m.Name)
		}
		script += ` && crictl exec "$c" /testpod get http://` + pods[i].Status.PodIP + ":8080/hostname"
		want += "\n" + pods[i].Name
	}
	for _, m := range h.Members() {
		if got, err := m.try(ctx, script); err != nil || got != want {
			return fmt.Errorf("the pod on %s got %q, want %q; error: %v", m.Name, got, want, err)
		}
	}
	return nil
}

func (h *History) verifyVolumes(t *testing.T) {
	t.Helper()
	for _, m := range h.Machines {
		m.Run(t, "grep -x intact /data/volumes/volume/canary")
	}
}

// Down requires that the volumes outlive the cluster, and that the kubelet's data does not.
func (h *History) Down(t *testing.T) {
	t.Helper()
	h.CLI(t, "down", h.Spec, "--yes").Exits(t, 0)
	h.verifyVolumes(t)
	for _, m := range h.Machines {
		if left := m.Run(t, "find /data/kubelet /var/lib/containerd -mindepth 1 -maxdepth 1"); left != "" {
			t.Errorf("%s still has %s", m.Name, left)
		}
	}
}
