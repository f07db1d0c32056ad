//go:build soak

package e2e

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
	"clusterctl/provision/local"
)

// settingsCluster is one control plane and one worker on existing hosts, so that the hosts outlive down.
type settingsCluster struct {
	*harness.Cluster
	t             *testing.T
	base          string // the spec, with a place for the worker pool's host settings
	plane, worker string
	rack          *harness.Rack
}

const hostFileCanary = "yellowcanary"

func newSettingsCluster(t *testing.T) settingsCluster {
	t.Helper()
	rack := harness.NewRack(t, "hs-hosts")
	rack.Layout.Spec.Provider.Local.Subnet = "10.89.10.0/24"
	inv := rack.Machines(t, "hs-cp")
	plane, worker := inv.Hosts[0], inv.Hosts[1]
	base := fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: hs}
spec:
  kubernetes: {version: %s}
  host: {swap: allow, timeoutScale: 3}
  addons: {metrics: none}
  provider: {ssh: {user: root, keyPath: %s, knownHostsPath: %s}}
  controlPlane: {schedulable: true, hosts: [{name: %s, address: %s}]}
  workers:
    - name: default
      hosts: [{name: %s, address: %s}]
      host:
`, harness.KubernetesVersion, plane.SSH.KeyPath, plane.SSH.KnownHostsPath, plane.Name, plane.Address, worker.Name, worker.Address)
	return settingsCluster{harness.NewCluster(t, "hs", base), t, base, plane.Name, worker.Name, rack}
}

func (c settingsCluster) set(settings ...string) {
	text := c.base
	for line := range strings.Lines(strings.Join(settings, "\n") + "\n") {
		text += "        " + line
	}
	c.Write(c.t, text)
}

// run runs a command on the spec and checks that it prints no secret.
func (c settingsCluster) run(code int, command string, flags ...string) harness.Result {
	c.t.Helper()
	r := c.CLI(c.t, append([]string{command, c.Spec}, flags...)...).Exits(c.t, code)
	if strings.Contains(r.Stdout+r.Stderr, hostFileCanary) {
		c.t.Errorf("%s %v printed a secret file:\n%s%s", command, flags, r.Stdout, r.Stderr)
	}
	return r
}

// up applies the spec and checks that the next plan is empty.
func (c settingsCluster) up() {
	c.t.Helper()
	c.run(0, "up", "--yes", "--log-level", "debug")
	c.run(0, "plan", "--detailed-exitcode")
}

func (c settingsCluster) expect(script, want string) {
	c.t.Helper()
	if got := c.Shell(c.t, c.worker, script); got != want {
		c.t.Errorf("%s: got %q, want %q", script, got, want)
	}
}

// servePackages gives the worker a repository on its own disk, with packages from this machine's apt sources.
func (c settingsCluster) servePackages(names ...string) {
	c.t.Helper()
	download := exec.CommandContext(c.t.Context(), "sh", "-c", `{ apt-get -qq download "$@" || { apt-get -qq update && apt-get -qq download "$@"; }; } >&2 && tar -c .`, "download")
	download.Args, download.Dir, download.Stderr = append(download.Args, names...), c.t.TempDir(), c.t.Output()
	archive, err := download.Output()
	if err != nil {
		c.t.Fatal(err)
	}
	c.ShellInput(c.t, c.worker, `set -e; umask 022; mkdir -p /srv/debs; cd /srv/debs; tar -x; chmod 755 .
for f in *.deb; do
  deb=${f%%_*}.deb; mv "$f" "$deb"; dpkg-deb --field "$deb"
  printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' "$deb" "$(stat -c %s "$deb")" "$(sha256sum <"$deb" | cut -c -64)"
done >Packages
echo 'deb [trusted=yes] file:/srv/debs ./' >/etc/apt/sources.list`, string(archive))
}

func TestHostSettings(t *testing.T) {
	shared := newSettingsCluster(t)
	shared.up()
	shared.servePackages("chrony") // The host image has its dependencies.
	for _, s := range []struct {
		name string
		run  func(settingsCluster)
	}{{"BadInput", hostSettingsBadInput}, {"Chrony", hostSettingsChrony}, {"AllKinds", hostSettingsAllKinds}} {
		t.Run(s.name, func(t *testing.T) {
			c := shared
			c.t = t
			s.run(c)
		})
	}
}

func hostSettingsBadInput(c settingsCluster) {
	c.set(`sysctls: {net.core.typo: 1}
units: [{name: a, content: "[Service]\nExecStrt=/bin/true"}, {name: typo}]
files: [{path: /etc/ssh, content: a}]
containerdDropIns: [{name: a, content: "version = 3\n[plugins.'io.containerd.cri.v1.images']\ntypo = 1"}]`)
	const field = "spec.workers[0].host."
	c.run(1, "plan").Says(c.t, field+"sysctls[net.core.typo]", field+"units[0]: systemd rejects", field+"units[1]", field+"files[0]", field+"containerdDropIns[0]")
	c.set(`modules: [typo]`)
	c.run(1, "plan").Says(c.t, field+"modules[0]")
	c.set(`files: [{path: /etc/a, source: missing}]`)
	c.run(3, "plan").Says(c.t, field+"files[0].source")

	const started = "systemctl show --property=InvocationID kubelet"
	before := c.Shell(c.t, c.worker, started)
	c.set(`packages: [no-such-package]`, `files: [{path: /etc/a, content: a, restart: [kubelet]}]`)
	c.run(1, "up", "--yes").Says(c.t, "Unable to locate package no-such-package")
	c.expect(started+"; test ! -e /etc/a", before)
}

func hostSettingsChrony(c settingsCluster) {
	// The test's chronyd must neither set the machine's clock nor query the default servers.
	c.ShellInput(c.t, c.worker, "mkdir -p /etc/systemd/system/chrony.service.d && cat >/etc/systemd/system/chrony.service.d/test.conf",
		"[Unit]\nConditionCapability=\n[Service]\nPrivateNetwork=yes\nCapabilityBoundingSet=~CAP_SYS_TIME\nExecStart=\nExecStart=!/usr/sbin/chronyd -x\n")
	configure := func(line string) {
		c.set(`packages: [chrony]`, `units: [{name: chrony}]`, `files: [{path: /etc/chrony/chrony.conf, content: "`+line+`\n", restart: [chrony]}]`)
	}
	const stratum = "chronyc -c tracking | cut -d, -f3"
	configure("local stratum 7")
	c.run(2, "plan", "--detailed-exitcode", "--full").Says(c.t, "install package chrony", "/etc/chrony/chrony.conf")
	c.up()
	c.expect(stratum, "7")
	c.expect("systemctl show --property=After kubelet | grep -o chrony.service", "chrony.service")
	c.Shell(c.t, c.plane, "test ! -e /usr/sbin/chronyd")

	configure("local stratum 8")
	c.run(0, "plan").Says(c.t, "local stratum 8", "restart unit chrony.service")
	c.up()
	c.expect(stratum, "8")

	c.Shell(c.t, c.worker, "echo local stratum 3 >/etc/chrony/chrony.conf && systemctl restart chrony && systemctl disable chrony")
	c.run(2, "plan", "--detailed-exitcode")
	c.up()
	c.expect(stratum+"; systemctl is-enabled chrony", "8\nenabled")

	configure("no-such-directive")
	c.run(1, "up", "--yes").Says(c.t, "was rolled back and is healthy again")
	c.expect(stratum, "8")
	configure("local stratum 8")
	c.run(0, "plan", "--detailed-exitcode")

	c.set()
	c.up()
	c.expect(stratum+"; grep -c '^pool ' /etc/chrony/chrony.conf; systemctl is-active chrony; ls -A /var/lib/clusterctl/originals", "0\n1\nactive")
}

func hostSettingsAllKinds(c settingsCluster) {
	t := c.t
	c.ImportImage(t, c.worker)
	const state = "cat /proc/sys/net/core/somaxconn /etc/issue; ls -d /etc/demo* /etc/systemd/system/demo* /etc/systemd/system/*/demo* /etc/*/*clusterctl-host* " +
		"/etc/systemd/system/*/*clusterctl-host* /etc/containerd/conf.d /etc/kubernetes/static-pods 2>/dev/null; systemctl is-active demo; true"
	before := c.Shell(t, c.worker, state)
	settings := func(secret, more string) string {
		return `sysctls: {net.core.somaxconn: 1234}
files:
  - {path: "/etc/demo/a $(b) 'c'", content: "%h $HOME", owner: "0:65534", mode: 0640}
  - {path: /etc/demo/color, content: "` + secret + `", secret: true, restart: [demo]}
  - {path: /etc/issue, content: ours` + more + `}
units:
  - name: demo
    content: |
      [Service]
      ExecStart=/bin/sh -c 'cat /etc/demo/color; echo; grep -q bad /etc/demo/color || exec sleep infinity; exit 1'
      [Install]
      WantedBy=multi-user.target
  - {name: kubelet, dropIns: [{name: demo, content: "[Service]\nEnvironment=DEMO=1\n"}]}
staticPods:
  - name: demo
    content: |
      apiVersion: v1
      kind: Pod
      metadata: {name: demo, namespace: kube-system}
      spec: {containers: [{name: a, image: "` + harness.TestImage + `"}]}
containerdDropIns: [{name: demo, content: "version = 3\n[plugins.'io.containerd.cri.v1.images']\nmax_concurrent_downloads = 7"}]`
	}
	c.set(settings(hostFileCanary, ", reboot: true"))
	c.run(0, "plan", "--full").Says(t, "reboot the host")
	const firstProcess = "cut -d ' ' -f 22 /proc/1/stat"
	booted := c.Shell(t, c.worker, firstProcess)
	up := harness.Command{Args: []string{"up", c.Spec, "--yes"}}.Start(t)
	harness.Eventually(t, 3*time.Minute, "the static pod runs after the reboot", func(ctx context.Context) error {
		// A container stays off after a reboot, and the ssh provider cannot start it.
		if err := local.New(c.rack.Options).PowerOn(ctx, &c.rack.Layout, c.worker); err != nil {
			return err
		}
		_ = c.Host(c.worker).Close() // The next command reconnects.
		_, err := c.TryShell(ctx, c.worker, `[ "$(`+firstProcess+`)" != `+booted+` ] && crictl ps --quiet --label io.kubernetes.pod.name=demo-`+c.worker+` | grep .`)
		return err
	})
	up.Wait(t).Exits(t, 0)
	c.run(0, "plan", "--detailed-exitcode")
	c.expect(`cat /proc/sys/net/core/somaxconn; stat -c '%a %u:%g' /etc/demo/*; cat /etc/demo/a*; echo; systemctl is-active demo`, "1234\n640 0:65534\n600 0:0\n%h $HOME\nactive")
	c.expect("systemctl show --property=Environment kubelet | grep -o DEMO=1; containerd=$(readlink /usr/local/bin/ctr); $containerd config dump | grep -o 'max_concurrent_downloads = 7'",
		"DEMO=1\nmax_concurrent_downloads = 7")

	c.set(strings.Replace(settings("bad "+hostFileCanary, ""), "1234", "2345", 1))
	for _, format := range []string{"text", "json", "markdown"} {
		c.run(0, "plan", "--output", format).Says(t, "/etc/demo/color")
	}
	c.run(1, "up", "--yes", "--log-level", "debug").Says(t, "was rolled back and is healthy again")
	c.expect("cat /proc/sys/net/core/somaxconn /etc/demo/color; echo; systemctl is-active demo", "1234\n"+hostFileCanary+"\nactive")

	c.set(settings(hostFileCanary, ""))
	c.up()
	c.run(0, "history", "--output", "json")
	archive := filepath.Join(t.TempDir(), "support.tar.gz")
	c.run(0, "support-bundle", "--file", archive)
	if text, err := exec.CommandContext(t.Context(), "tar", "-xzOf", archive).Output(); err != nil || strings.Contains(string(text), hostFileCanary) {
		t.Errorf("the support bundle is unreadable or has a secret file: %v", err)
	}
	err := filepath.WalkDir(c.StateDir(), func(path string, _ fs.DirEntry, err error) error {
		if text, _ := os.ReadFile(path); strings.Contains(string(text), hostFileCanary) { // A directory has no text.
			t.Errorf("%s has a secret file", path)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}

	c.set()
	c.up()
	c.expect(state, before)

	c.set(settings(hostFileCanary, ""))
	c.up()
	c.run(0, "down", "--yes")
	c.expect(state, before)
	c.expect("ls -A /var/lib/clusterctl 2>/dev/null; true", "")
}
