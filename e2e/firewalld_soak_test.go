//go:build soak

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
)

func TestHostsWithFirewalldAndNetworkManager(t *testing.T) {
	r := newRack(t, "e2e-fw-hosts")
	r.options.Packages = []string{"firewalld", "libpam-systemd", "network-manager"}
	inv := r.machines(t, "fw-cp")
	plane, worker := inv.Hosts[0], inv.Hosts[1]
	root := &cluster{hosts: host.NewPool(inv, sshhost.NewFleet(sshhost.Options{}).Open)}
	t.Cleanup(func() { _ = root.hosts.Close() })
	state := func(name string) string {
		return root.sh(t, name, "firewall-cmd --list-all-zones && firewall-cmd --get-policies && find /etc/firewalld /etc/NetworkManager | sort")
	}
	before := map[string]string{}
	for _, h := range inv.Hosts {
		// With a read-only /sys, NetworkManager does not wait for udev, which a container lacks.
		root.sh(t, h.Name, `set -e; mkdir -p /etc/systemd/system/NetworkManager.service.d
printf '[Service]\nReadOnlyPaths=/sys\n' >/etc/systemd/system/NetworkManager.service.d/container.conf
printf '[main]\ndns=none\n[keyfile]\nunmanaged-devices=interface-name:eth0\n' >/etc/NetworkManager/conf.d/site.conf
systemctl daemon-reload; systemctl restart NetworkManager; systemctl start firewalld
# NetworkManager ignores a foreign bridge that has neither an address nor a port.
ip link add other0 type bridge; ip address add 192.0.2.1/32 dev other0; ip link set other0 up`)
		before[h.Name] = state(h.Name)
	}
	pool := fmt.Sprintf("  workers: [{name: default, hosts: [{name: %s, address: %s}]}]\n", worker.Name, worker.Address)
	c := newCluster(t, "e2e-fw", fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-fw}
spec:
  kubernetes: {version: %s}
  host: {swap: allow, timeoutScale: 3}
  addons: {metrics: none}
  provider: {ssh: {user: root, keyPath: %s, knownHostsPath: %s}}
  controlPlane: {schedulable: true, hosts: [{name: %s, address: %s}]}
%s`, kubernetesVersion, plane.SSH.KeyPath, plane.SSH.KnownHostsPath, plane.Name, plane.Address, pool))
	c.cli(t, "plan", c.spec, "-o", "json").says(t, "/etc/firewalld/zones/clusterctl.xml", "/etc/NetworkManager/conf.d/zz-clusterctl.conf")
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	c.importImage(t, plane.Name, worker.Name)
	c.kubectl(t, "apply", "--filename", manifest(t, "web.yaml"))
	c.kubectl(t, "rollout", "status", "deployment/web", "--timeout=5m")

	for _, h := range inv.Hosts {
		root.sh(t, h.Name, "firewall-cmd --check-config && firewall-cmd --reload")
		devices := root.sh(t, h.Name, "nmcli --terse --fields DEVICE,STATE device")
		for device, unmanaged := range map[string]bool{"cni0": true, "flannel.1": true, "eth0": true, "other0": false} {
			if strings.Contains(devices, device+":unmanaged") != unmanaged {
				t.Errorf("%s: want %s unmanaged = %v:\n%s", h.Name, device, unmanaged, devices)
			}
		}
	}
	pods := c.pods(t, c.client(t), "app=web")
	for _, p := range pods {
		if got := c.exec(t, pods[0].Name, "get", "http://"+p.Status.PodIP+":8080/hostname"); got != p.Name {
			t.Errorf("%s answered %q", p.Name, got)
		}
		c.exec(t, p.Name, "get", "http://web.default.svc.cluster.local/hostname")
	}
	c.cli(t, "plan", c.spec).exits(t, 0).says(t, "No changes")

	kubelet := fmt.Sprintf("curl --silent --insecure --max-time 20 https://%s:10250", plane.Address)
	root.sh(t, worker.Name, kubelet)
	c.edit(t, pool, "")
	c.cli(t, "up", c.spec, "--yes", "--allow-remove-all-workers").exits(t, 0)
	c.cli(t, "plan", c.spec).exits(t, 0).says(t, "No changes")
	if _, err := root.try(t.Context(), worker.Name, kubelet); err == nil {
		t.Error("the removed worker still reaches the control plane's kubelet")
	}

	c.cli(t, "down", c.spec, "--yes").exits(t, 0)
	for name, want := range before {
		if got := state(name); got != want {
			t.Errorf("%s after down:\n%s\nwant:\n%s", name, got, want)
		}
	}
}
