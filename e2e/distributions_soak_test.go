//go:build soak

package e2e

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/load"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
	"clusterctl/provision/local"
)

// debian13Hosts returns a control-plane host and a worker with additional packages, and root's access to them.
func debian13Hosts(t *testing.T, name string, packages ...string) (r *harness.Rack, root *harness.Cluster, plane, worker inventory.Host) {
	t.Helper()
	r = harness.NewRack(t, name+"-hosts")
	r.Options.Release, r.Options.Packages = "trixie", packages
	inv := r.Machines(t, name+"-cp")
	root = &harness.Cluster{Hosts: host.NewPool(inv, sshhost.NewFleet(sshhost.Options{}).Open)}
	t.Cleanup(func() { _ = root.Hosts.Close() })
	return r, root, inv.Hosts[0], inv.Hosts[1]
}

func twoHostSpec(name, user string, plane, worker inventory.Host) (text, pool string) {
	pool = fmt.Sprintf("  workers: [{name: default, hosts: [{name: %s, address: %s}]}]\n", worker.Name, worker.Address)
	return fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: %s}
spec:
  kubernetes: {version: %s}
  host: {swap: allow, timeoutScale: 3}
  addons: {metrics: none}
  provider: {ssh: {user: %s, keyPath: %s, knownHostsPath: %s}}
  controlPlane: {schedulable: true, hosts: [{name: %s, address: %s}]}
%s`, name, harness.KubernetesVersion, user, plane.SSH.KeyPath, plane.SSH.KnownHostsPath, plane.Name, plane.Address, pool), pool
}

func TestUbuntuComponentsUFWSudoRsAndRustCoreutils(t *testing.T) {
	_, root, plane, worker := debian13Hosts(t, "e2e-ufw", "rust-coreutils", "sudo", "sudo-rs", "ufw")
	userland, err := os.ReadFile("testdata/rust-userland.sh")
	if err != nil {
		t.Fatal(err)
	}
	state := func(name string) string { return root.Shell(t, name, "ufw status verbose && find /etc/ufw | sort") }
	before := map[string]string{}
	for _, name := range []string{plane.Name, worker.Name} {
		root.ShellInput(t, name, "sh", string(userland))
		// The operator has already added one of the rules that the cluster needs.
		root.Shell(t, name, `set -e; useradd --create-home ops; cp -r /root/.ssh /home/ops; chown -R ops: /home/ops; usermod -p '*' ops
echo 'ops ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/ops; sudo --version 2>&1 | grep sudo-rs
ufw logging off; ufw allow 22/tcp; ufw route allow to 10.244.0.0/16 comment operator; ufw --force enable; systemctl start ufw`)
		before[name] = state(name)
	}
	text, pool := twoHostSpec("e2e-ufw", "ops", plane, worker)
	c := harness.NewCluster(t, "e2e-ufw", text)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	c.ImportImage(t, plane.Name, worker.Name)
	c.Kubectl(t, "apply", "--filename", harness.Manifest(t, "web.yaml"))
	c.Kubectl(t, "rollout", "status", "deployment/web", "--timeout=5m")
	for name := range before {
		root.Shell(t, name, "ufw reload")
	}
	webPodsReachEachOther(t, c)
	c.AwaitNoProblems(t)

	root.Shell(t, worker.Name, "ufw route delete allow from 10.244.0.0/16 && rm /etc/crictl.yaml")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 2).Says(t, "ufw", "/etc/crictl.yaml", "1 to create, 1 to update on 1 host")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	root.Shell(t, worker.Name, "ufw show added | grep 'route allow from 10.244.0.0/16'")

	kubelet := fmt.Sprintf("curl --silent --insecure --max-time 5 https://%s:10250", plane.Address)
	root.Shell(t, worker.Name, kubelet)
	etcdRefusesWorkersAndPods(t, c, root, plane, worker)
	c.Edit(t, pool, "")
	c.CLI(t, "up", c.Spec, "--yes", "--allow-remove-all-workers").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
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

func TestDNFInstallsPackagesAndReportsReboots(t *testing.T) {
	rack, root, plane, worker := debian13Hosts(t, "e2e-dnf", "createrepo-c", "dnf", "dnf-plugins-core", "rpm")
	repository, err := os.ReadFile("testdata/dnf-repository.sh")
	if err != nil {
		t.Fatal(err)
	}
	root.ShellInput(t, worker.Name, "sh", string(repository))
	text, pool := twoHostSpec("e2e-dnf", "root", plane, worker)
	install := func(packages string) string {
		return strings.Replace(pool, "name: default,", "name: default, host: {packages: ["+packages+"]},", 1)
	}
	c := harness.NewCluster(t, "e2e-dnf", harness.Replace(t, text, pool, install("first")))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	root.Shell(t, worker.Name, "test -f /usr/share/rpms/first")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)

	c.Edit(t, install("first"), install("first, second, unknown"))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, "No match for argument: unknown")
	root.Shell(t, worker.Name, "test ! -e /usr/share/rpms/second")

	// The scriptlet of the package "slow" keeps another dnf, and its locks, busy.
	root.Shell(t, worker.Name, "systemd-run --quiet dnf install --assumeyes slow; until [ -e /run/slow ]; do sleep 0.1; done")
	c.Edit(t, install("first, second, unknown"), install("first, second"))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	root.Shell(t, worker.Name, "rpm --query slow second && test -f /usr/share/rpms/second")

	boot := func(name string) string {
		return c.CLI(t, "ssh", c.Spec, name, "--", "cut -d ' ' -f 22 /proc/1/stat").Exits(t, 0).Stdout
	}
	planeBoot, workerBoot := boot(plane.Name), boot(worker.Name)
	c.CLI(t, "reboot", c.Spec, "--if-needed", "--yes").Exits(t, 0)
	if boot(worker.Name) != workerBoot {
		t.Error("the worker was rebooted without an update")
	}
	root.Shell(t, worker.Name, "dnf install --assumeyes linux-firmware")
	defer load.Every(t.Context(), time.Second, func(ctx context.Context) { // A container ends when it reboots.
		if err := local.New(rack.Options).PowerOn(context.WithoutCancel(ctx), &rack.Layout, worker.Name); err != nil {
			t.Log(err)
		}
	})()
	c.CLI(t, "reboot", c.Spec, "--if-needed", "--yes").Exits(t, 0).Says(t, "needs-restarting reports updates")
	if boot(worker.Name) == workerBoot || boot(plane.Name) != planeBoot {
		t.Error("want a reboot of only the worker")
	}
}
