//go:build long

package e2e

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

	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
)

// TestRestoreAfterClusterChanged is one fixed history. TestSeededHistories runs random ones.
func TestRestoreAfterClusterChanged(t *testing.T) {
	h := newHistory(t)
	h.restart(t, h.machines[0], "kubelet")
	h.changeAddress(t, h.machines[1])
	h.toggle(t, h.machines[2])
	h.up(t)
	h.restore(t, 0)
	h.verify(t)
	h.down(t)
}

// history is a cluster on three SSH hosts: a control-plane node, then two workers that can leave and rejoin.
type history struct {
	*cluster
	machines []*historyHost
	backups  []string
	free     netip.Addr // the next unused node address
	edited   bool       // the spec has changed since the last up
}

type historyHost struct {
	inventory.Host
	shell    host.Host
	private  netip.Addr // the node's address; the SSH address never changes
	member   bool
	hasImage bool
}

// linkKubeletDir puts the kubelet's directory behind a symlink, on the same file system as a volume.
const linkKubeletDir = `mkdir /data && mount --make-private /var/lib/kubelet && mount --bind /var/lib/kubelet /data && mount --make-shared /data &&
umount /var/lib/kubelet && rmdir /var/lib/kubelet && ln -s /data/kubelet /var/lib/kubelet &&
umask 022 && mkdir -p /data/kubelet /data/volumes/volume && echo intact >/data/volumes/volume/canary`

// newHistory starts a cluster with one worker and takes the first backup.
func newHistory(t *testing.T) *history {
	t.Helper()
	const name = "e2e-history"
	r := newRack(t, "e2e-past")
	r.known.Spec.Workers[0].Replicas = 2
	inv := r.machines(t, "e2e-past-cp-1")
	pool := host.NewPool(inv, sshhost.NewFleet(sshhost.Options{}).Open)
	t.Cleanup(func() { _ = pool.Close() })
	if err := os.RemoveAll(filepath.Join(shared.work, name)); err != nil { // state of machines that no longer exist
		t.Fatal(err)
	}
	h := &history{cluster: newCluster(t, name, ""), free: inv.Hosts[0].Address.Next()}
	for i, machine := range inv.Hosts {
		shell, err := pool.Get(machine.Name)
		if err != nil {
			t.Fatal(err)
		}
		m := &historyHost{Host: machine, shell: shell, member: i < 2}
		h.machines = append(h.machines, m)
		m.run(t, linkKubeletDir)
		h.changeAddress(t, m)
	}
	h.up(t)
	h.kubectl(t, "apply", "--filename", manifest(t, "canary.yaml"))
	h.verify(t)
	h.backUp(t)
	return h
}

func (m *historyHost) try(ctx context.Context, script string) (string, error) {
	out, err := m.shell.Run(ctx, host.Cmd{Args: []string{"sh", "-c", script}})
	return strings.TrimSpace(string(out.Stdout)), err
}

func (m *historyHost) run(t *testing.T, script string) string {
	t.Helper()
	out, err := m.try(t.Context(), script)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func (h *history) members() []*historyHost {
	return slices.DeleteFunc(slices.Clone(h.machines), func(m *historyHost) bool { return !m.member })
}

func (h *history) writeSpec(t *testing.T) {
	t.Helper()
	var hosts []string
	for _, m := range h.members() {
		hosts = append(hosts, fmt.Sprintf("{name: %s, address: %s, privateAddress: %s}", m.Name, m.Address, m.private))
	}
	login := h.machines[0].SSH
	h.write(t, fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: %s}
spec:
  kubernetes: {version: %s}
  provider: {ssh: {user: root, keyPath: %s, knownHostsPath: %s}}
  addons: {metrics: none}
  controlPlane: {hosts: [%s]}
  workers: [{name: default, hosts: [%s]}]
`, h.name, kubernetesVersion, login.KeyPath, login.KnownHostsPath, hosts[0], strings.Join(hosts[1:], ", ")))
	h.edited = true
}

func (h *history) up(t *testing.T) {
	t.Helper()
	h.cli(t, "up", h.spec, "--yes").exits(t, 0)
	h.edited = false
	for _, m := range h.machines {
		if m.member && !m.hasImage {
			h.importImage(t, m.Name)
		}
		m.hasImage = m.member
	}
}

// toggle adds a worker to the spec, or removes it.
func (h *history) toggle(t *testing.T, m *historyHost) {
	m.member = !m.member
	t.Logf("event: %s is in the spec: %t", m.Name, m.member)
	h.writeSpec(t)
}

func (h *history) changeAddress(t *testing.T, m *historyHost) {
	t.Logf("event: %s gets address %s", m.Name, h.free)
	if m.private.IsValid() {
		m.run(t, fmt.Sprintf("ip addr del %s/32 dev eth0", m.private))
	}
	m.private, h.free = h.free, h.free.Next()
	m.run(t, fmt.Sprintf("ip addr add %s/32 dev eth0", m.private))
	h.writeSpec(t)
}

func (h *history) restart(t *testing.T, m *historyHost, unit string) {
	t.Logf("event: restart %s on %s", unit, m.Name)
	m.run(t, "systemctl restart --no-block "+unit) // without its Node, flanneld would not finish starting
}

func (h *history) backUp(t *testing.T) {
	t.Logf("event: take backup %d", len(h.backups))
	answer := decode[backupsAnswer](t, h.cli(t, "etcd", "backup", h.spec, "-o", "json").exits(t, 0))
	h.backups = append(h.backups, answer.Backups[0].Path)
}

func (h *history) restore(t *testing.T, backup int) {
	t.Logf("event: restore backup %d", backup)
	h.cli(t, "etcd", "restore", h.spec, "--from", h.backups[backup], "--yes").exits(t, 0)
}

// verify requires pod-to-pod traffic, an empty plan and intact volumes.
func (h *history) verify(t *testing.T) {
	t.Helper()
	api := h.client(t)
	eventually(t, 3*time.Minute, "every pod reads its volume and reaches every pod", func(ctx context.Context) error {
		pods, err := api.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: "app=canary"})
		if err != nil {
			return err
		}
		return h.podsConnect(ctx, pods.Items)
	})
	h.cli(t, "plan", h.spec, "--detailed-exitcode").exits(t, 0)
	h.verifyVolumes(t)
}

func (h *history) podsConnect(ctx context.Context, pods []corev1.Pod) error {
	script, want := `c=$(crictl ps --quiet --latest --state running --name canary) && crictl exec "$c" /testpod read /volume/canary`, "intact"
	for _, m := range h.members() {
		i := slices.IndexFunc(pods, func(p corev1.Pod) bool { return p.Spec.NodeName == m.Name && p.Status.Phase == corev1.PodRunning })
		if i < 0 {
			return fmt.Errorf("no pod runs on %s", m.Name)
		}
		script += ` && crictl exec "$c" /testpod get http://` + pods[i].Status.PodIP + ":8080/hostname"
		want += "\n" + pods[i].Name
	}
	for _, m := range h.members() {
		if got, err := m.try(ctx, script); err != nil || got != want {
			return fmt.Errorf("the pod on %s got %q, want %q; error: %v", m.Name, got, want, err)
		}
	}
	return nil
}

func (h *history) verifyVolumes(t *testing.T) {
	t.Helper()
	for _, m := range h.machines {
		m.run(t, "grep -x intact /data/volumes/volume/canary")
	}
}

// down requires that the volumes outlive the cluster, and that the kubelet's data does not.
func (h *history) down(t *testing.T) {
	t.Helper()
	h.cli(t, "down", h.spec, "--yes").exits(t, 0)
	h.verifyVolumes(t)
	for _, m := range h.machines {
		if left := m.run(t, "find /data/kubelet /var/lib/containerd -mindepth 1 -maxdepth 1"); left != "" {
			t.Errorf("%s still has %s", m.Name, left)
		}
	}
}
