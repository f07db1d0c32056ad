//go:build soak

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/e2e/harness"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
)

func TestHostsWithFirewalldAndNetworkManager(t *testing.T) {
	r := harness.NewRack(t, "e2e-fw-hosts")
	r.Options.Packages = []string{"firewalld", "libpam-systemd", "network-manager"}
	inv := r.Machines(t, "fw-cp")
	plane, worker := inv.Hosts[0], inv.Hosts[1]
	root := &harness.Cluster{Hosts: host.NewPool(inv, sshhost.NewFleet(sshhost.Options{}).Open)}
	t.Cleanup(func() { _ = root.Hosts.Close() })
	state := func(name string) string {
		return root.Shell(t, name, "firewall-cmd --list-all-zones && firewall-cmd --get-policies && find /etc/firewalld /etc/NetworkManager | sort")
	}
	before := map[string]string{}
	for _, h := range inv.Hosts {
		// With a read-only /sys, NetworkManager does not wait for udev, which a container lacks.
		root.Shell(t, h.Name, `set -e; mkdir -p /etc/systemd/system/NetworkManager.service.d
printf '[Service]\nReadOnlyPaths=/sys\n' >/etc/systemd/system/NetworkManager.service.d/container.conf
printf '[main]\ndns=none\n[keyfile]\nunmanaged-devices=interface-name:eth0\n' >/etc/NetworkManager/conf.d/site.conf
systemctl daemon-reload; systemctl restart NetworkManager; systemctl start firewalld
# NetworkManager ignores a foreign bridge that has neither an address nor a port.
ip link add other0 type bridge; ip address add 192.0.2.1/32 dev other0; ip link set other0 up`)
		before[h.Name] = state(h.Name)
	}
	pool := fmt.Sprintf("  workers: [{name: default, hosts: [{name: %s, address: %s}]}]\n", worker.Name, worker.Address)
	c := harness.NewCluster(t, "e2e-fw", fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-fw}
spec:
  kubernetes: {version: %s}
  host: {swap: allow, timeoutScale: 3}
  addons: {metrics: none}
  provider: {ssh: {user: root, keyPath: %s, knownHostsPath: %s}}
  controlPlane: {schedulable: true, hosts: [{name: %s, address: %s}]}
%s`, harness.KubernetesVersion, plane.SSH.KeyPath, plane.SSH.KnownHostsPath, plane.Name, plane.Address, pool))
	c.CLI(t, "plan", c.Spec, "-o", "json").Says(t, "/etc/firewalld/zones/clusterctl.xml", "/etc/NetworkManager/conf.d/zz-clusterctl.conf")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.ImportImage(t, plane.Name, worker.Name)
	c.Kubectl(t, "apply", "--filename", harness.Manifest(t, "web.yaml"))
	c.Kubectl(t, "rollout", "status", "deployment/web", "--timeout=5m")

	for _, h := range inv.Hosts {
		root.Shell(t, h.Name, "firewall-cmd --check-config && firewall-cmd --reload")
		devices := root.Shell(t, h.Name, "nmcli --terse --fields DEVICE,STATE device")
		for device, unmanaged := range map[string]bool{"cni0": true, "flannel.1": true, "eth0": true, "other0": false} {
			if strings.Contains(devices, device+":unmanaged") != unmanaged {
				t.Errorf("%s: want %s unmanaged = %v:\n%s", h.Name, device, unmanaged, devices)
			}
		}
	}
	webPodsReachEachOther(t, c)
	c.CLI(t, "plan", c.Spec).Exits(t, 0).Says(t, "No changes")

	kubelet := fmt.Sprintf("curl --silent --insecure --max-time 20 https://%s:10250", plane.Address)
	root.Shell(t, worker.Name, kubelet)
	etcdRefusesWorkersAndPods(t, c, root, plane, worker)
	c.Edit(t, pool, "")
	c.CLI(t, "up", c.Spec, "--yes", "--allow-remove-all-workers").Exits(t, 0)
	c.CLI(t, "plan", c.Spec).Exits(t, 0).Says(t, "No changes")
	if _, err := root.TryShell(t.Context(), worker.Name, kubelet); err == nil {
		t.Error("the removed worker still reaches the control plane's kubelet")
	}

	c.CLI(t, "down", c.Spec, "--yes").Exits(t, 0)
	for name, want := range before {
		if got := state(name); got != want {
			t.Errorf("%s after down:\n%s\nwant:\n%s", name, got, want)
		}
	}
}

// webPodsReachEachOther connects to each pod of web.yaml by its address, and to the Service by its name.
func webPodsReachEachOther(t *testing.T, c *harness.Cluster) {
	t.Helper()
	pods := c.Pods(t, c.Client(t), "app=web")
	for _, p := range pods {
		if got := c.Exec(t, pods[0].Name, "get", "http://"+p.Status.PodIP+":8080/hostname"); got != p.Name {
			t.Errorf("%s answered %q", p.Name, got)
		}
		c.Exec(t, p.Name, "get", "http://web.default.svc.cluster.local/hostname")
	}
}

// etcdRefusesWorkersAndPods requires that the worker and the pods of web.yaml can connect to etcd only if the spec allows that.
func etcdRefusesWorkersAndPods(t *testing.T, c, root *harness.Cluster, plane, worker inventory.Host) {
	t.Helper()
	connect := fmt.Sprintf("timeout 3 bash -c ': </dev/tcp/%s/2379' 2>/dev/null && echo open || echo closed", plane.Address)
	const inPod = "nsenter --net=$(ls /run/netns/cni-* | head -n 1) "
	require := func(want string) {
		for _, from := range [][2]string{{worker.Name, ""}, {worker.Name, inPod}, {plane.Name, inPod}} {
			if got := strings.TrimSpace(root.Shell(t, from[0], from[1]+"true && { "+from[1]+connect+"; }")); got != want {
				t.Errorf("port 2379 is %s from %q, want %s", got, from, want)
			}
		}
	}
	require("closed")
	c.Edit(t, "host: {", "host: {etcdClients: cluster, ")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	require("open")
	c.Edit(t, "etcdClients: cluster, ", "")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	require("closed")
}
