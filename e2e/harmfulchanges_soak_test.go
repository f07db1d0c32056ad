//go:build soak

package e2e

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"clusterctl/components/release"
	"clusterctl/e2e/harness"
	"clusterctl/e2e/load"
	"clusterctl/e2e/suite/resume"
	"clusterctl/e2e/tenant"
	"clusterctl/provision/local"
)

// oneshot returns a unit that runs a command, and does not undo it when it stops.
func oneshot(command string) string {
	return `units: [{name: tune, content: "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=` + command + `\n"}]`
}

func staticPod(container string) string {
	return `staticPods: [{name: agent, content: "apiVersion: v1\nkind: Pod\nmetadata: {name: agent, namespace: kube-system}\nspec: {containers: [{name: a, ` + container + `}]}"}]`
}

var noForwarding = harmfulChange{name: "Sysctl", workers: true, says: "a new pod cannot", settings: `sysctls: {net.ipv4.conf.cni0.forwarding: 0}`}

var firewallRestart = harmfulChange{name: "FirewallRestart", says: "rules of the cluster were flushed",
	settings: `files: [{path: /etc/nftables.conf, restart: [nftables], content: "table inet other {}\n"}]`}

// harmfulChanges returns the rest of the catalogue.
func harmfulChanges(c trialCluster) []harmfulChange {
	return []harmfulChange{
		{name: "StaticPodWithSecret", refused: 3, says: "cannot use a ServiceAccount", settings: staticPod("image: a, envFrom: [{secretRef: {name: a}}]")},
		{name: "FstabOverContainerd", refused: 3, says: "would hide the cluster's data",
			settings: `files: [{path: /etc/fstab, reboot: true, content: "/srv /var/lib/containerd none bind 0 0\n"}]`},
		{name: "KubeletPort", workers: true, says: "cannot reach TCP port 10250", settings: oneshot("iptables -I INPUT -i eth0 -p tcp --dport 10250 -j DROP")},
		{name: "NewAPIConnections", says: "cannot reach TCP port 6443",
			settings: oneshot("nft 'add table inet cis; add chain inet cis in { type filter hook input priority 0; }; add rule inet cis in iifname eth0 tcp dport 6443 ct state new reject'")},
		{name: "SSHDTypo", says: "MaxAuthTrys", settings: `files: [{path: /etc/ssh/sshd_config.d/60-cis.conf, content: "MaxAuthTrys 4\n"}]`},
		{name: "DelayedLockout", workers: true, says: "AllowGroups includes no group of ops", settings: strings.Replace(sshLockout, "restart: [ssh], ", "", 1)},
		{name: "SudoersTypo", workers: true, says: "visudo -c", settings: `files: [{path: /etc/sudoers.d/team, mode: "0440", content: "team ALL(ALL) ALL\n"}]`},
		{name: "MissingDisk", workers: true, says: "findmnt --verify", settings: `files: [{path: /etc/fstab, reboot: true, content: "UUID=missing /mnt ext4 defaults 0 2\n"}]`},
		{name: "FirewallTypo", workers: true, says: "nft --check", settings: `files: [{path: /etc/nftables.conf, content: "tabel inet own {}\n"}]`},
		{name: "Validate", workers: true, says: "/etc/profile.d/team.sh was not written",
			settings: `files: [{path: /etc/profile.d/team.sh, validate: "sh -n %s", content: "if true\n"}]`},
		{name: "Reboot", workers: true, says: "a new pod cannot",
			settings: `files: [{path: /etc/sysctl.d/zzz-router.conf, reboot: true, content: "net.ipv4.conf.eth0.forwarding = 0\n"}]`},
		{name: "Sudoers", workers: true, says: "sudo", settings: `files: [{path: /etc/sudoers.d/zz-hardening, mode: "0440", content: "ops ALL=(ALL) !ALL\n"}]`},
		{name: "MTU", workers: true, says: "full-size packets", settings: oneshot("ip link set eth0 mtu 1000")},
		{name: "ScriptMountsOverEtcd", says: "etcd", settings: oneshot("mount --bind /srv /var/lib/etcd")},
		{name: "RouteToControlPlane", workers: true, says: "has not renewed its Lease", settings: oneshot("ip route add blackhole " + c.hosts[0].Address.String())},
		{name: "ResolvConf", says: "name servers do not respond", settings: `files: [{path: /etc/resolv.conf, content: "nameserver ` + c.hosts[1].Address.String() + `\n"}]`},
		{name: "KubeletDropIn", workers: true, says: "a new pod does not start",
			settings: `units: [{name: kubelet, dropIns: [{name: hardening, content: "[Service]\nReadOnlyPaths=/var/log\n"}]}]`},
		{name: "KubeletConfig", kubelet: "{podPidsLimit: 1}", says: "a new pod does not start"},
		{name: "NoTunnels", says: "TCP forwarding", settings: `files: [{path: /etc/ssh/sshd_config.d/00-hardening.conf, restart: [ssh], content: "AllowTcpForwarding no\n"}]`},
		{name: "RouteToClusterctl", workers: true, says: c.hosts[1].Name, settings: oneshot("ip route add blackhole " + c.gateway)},
		{name: "StaticPodWithoutImage", workers: true, says: "ErrImageNeverPull", settings: staticPod("image: localhost/missing:1, imagePullPolicy: Never")},
	}
}

// TestHarmfulChanges runs the catalogue on two hosts.
func TestHarmfulChanges(t *testing.T) {
	c := newTrialCluster(t, "harms", "10.89.11", 1)
	c.keepPoweredOn(t)
	for _, change := range resume.Cases(t, 8, harmfulChanges(c), func(h harmfulChange) string { return h.name }) {
		resume.Run(t, change.name, func(t *testing.T) { c.try(t, change) })
	}
}

// TestHarmfulChangesSpareATenant runs the interruptions and two of the changes on three hosts, while a stateful tenant writes.
func TestHarmfulChangesSpareATenant(t *testing.T) {
	c := newTrialCluster(t, "harms", "10.89.11", 2)
	c.keepPoweredOn(t)
	charts, writer := c.startTenant(t)
	type scenario struct {
		name string
		run  func(*testing.T)
	}
	var catalogue []scenario
	add := func(name string, run func(*testing.T)) { catalogue = append(catalogue, scenario{name, run}) }
	add("NewNameServer", func(t *testing.T) { newNameServer(t, c) })
	add("StatusSeesThatPodsCannotStart", func(t *testing.T) { podsCannotStart(t, c) })
	add("StatusSeesThatTheKubeletCannotStartPods", func(t *testing.T) { kubeletCannotStartPods(t, c) })
	add("HarmlessChanges", func(t *testing.T) { harmlessChanges(t, c, charts) })
	add("SysctlWithoutTestPod", func(t *testing.T) {
		defer c.forbidTestPod(t)()
		c.try(t, noForwarding, charts)
	})
	add("RebootCommand", func(t *testing.T) { harmfulRebootCommand(t, c) })
	add("RebootCommandWithInvalidFile", func(t *testing.T) { rebootCommandWithInvalidFile(t, c) })
	add("RerunDuringTrial", func(t *testing.T) { rerunDuringTrial(t, c, charts) })
	add("KilledAfterLockout", func(t *testing.T) { killedAfterLockout(t, c, charts) })
	for _, change := range []harmfulChange{firewallRestart, noForwarding} {
		add(change.name, func(t *testing.T) { c.try(t, change, charts) })
	}
	add("DeadServerBehindTheStub", func(t *testing.T) { deadServerBehindTheStub(t, c, charts) })
	add("RepairUnderDefaultDeny", func(t *testing.T) { repairUnderDefaultDeny(t, c, charts) })
	add("RebootDuringTrial", func(t *testing.T) { rebootDuringTrial(t, c, charts) })
	for _, s := range resume.Cases(t, 6, catalogue, func(s scenario) string { return s.name }) {
		resume.Run(t, s.name, func(t *testing.T) {
			defer c.Write(t, c.spec(c.Name, "", "", charts))
			s.run(t)
			harness.VerifyTenantData(t, writer)
			t.Log("tenant:", writer.EndPeriod())
		})
	}
}

// keepPoweredOn starts a worker's container again after a reboot, which the ssh provider cannot do.
func (c trialCluster) keepPoweredOn(t *testing.T) {
	options := c.rack.Options
	options.Log = slog.New(slog.DiscardHandler)
	provider := local.New(options)
	t.Cleanup(load.Every(t.Context(), 2*time.Second, func(ctx context.Context) {
		if err := provider.PowerOn(context.WithoutCancel(ctx), &c.rack.Layout, c.hosts[1].Name); err != nil {
			t.Log(err)
		}
	}))
}

func (c trialCluster) startTenant(t *testing.T) (charts string, writer *tenant.Client) {
	values := tenant.Values{Dir: "/data/volumes/tenant"}
	var addresses []netip.Addr
	for i, h := range c.hosts {
		values.Nodes[i], addresses = h.Name, append(addresses, h.Address)
	}
	c.Host(c.hosts[0].Name) // This opens c.Hosts.
	if err := values.Prepare(t.Context(), filepath.Dir(c.Spec), harness.BundledProgram(t, "etcd"), c.Hosts); err != nil {
		t.Fatal(err)
	}
	charts = "charts: [" + values.Release() + "]"
	c.Write(t, c.spec(c.Name, "", "", charts))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	writer = tenant.NewClient(addresses)
	t.Cleanup(writer.Start(t.Context()))
	return charts, writer
}

func (c trialCluster) forbidTestPod(t *testing.T) (allow func()) {
	c.Kubectl(t, "--namespace=kube-system", "create", "quota", "none", "--hard=pods=0")
	return func() { c.Kubectl(t, "--namespace=kube-system", "delete", "quota", "none") }
}

// harmfulRebootCommand requires that a rolling reboot stops at a host whose pods have no network, and resumes after a repair.
func harmfulRebootCommand(t *testing.T, c trialCluster) {
	const file = "/etc/sysctl.d/zzz-router.conf"
	worker := c.hosts[1].Name
	reboot := []string{"reboot", c.Spec, worker, "--yes", "--run", "echo net.ipv4.conf.eth0.forwarding=0 >" + file}
	stopped := c.CLI(t, reboot...)
	_ = c.Host(worker).Close() // The connection leads to the previous boot.
	c.Shell(t, worker, "rm "+file+" && echo 1 | tee /proc/sys/net/ipv4/conf/*/forwarding")
	stopped.Exits(t, 1).Says(t, "a new pod cannot")
	c.CLI(t, reboot...).Exits(t, 0).Says(t, "already rebooted")
	c.AwaitNoProblems(t)
}

// rebootCommandWithInvalidFile requires that a host does not reboot while its sshd would not start again.
func rebootCommandWithInvalidFile(t *testing.T, c trialCluster) {
	const file = "/etc/ssh/sshd_config.d/07-patch.conf"
	worker := c.hosts[1].Name
	c.Shell(t, worker, "touch /run/not-rebooted")
	reboot := []string{"reboot", c.Spec, worker, "--yes", "--run", "test -e " + file + " || echo PermitRootLogn no >" + file}
	stopped := c.CLI(t, reboot...)
	withoutCommand := c.CLI(t, "reboot", c.Spec, worker, "--yes")
	c.Shell(t, worker, "test -e /run/not-rebooted && true >"+file)
	stopped.Exits(t, 1).Says(t, "sshd would not start again")
	withoutCommand.Exits(t, 1).Says(t, "sshd would not start again")
	c.CLI(t, reboot...).Exits(t, 0)
	_ = c.Host(worker).Close() // The connection leads to the previous boot.
	c.Shell(t, worker, "test ! -e /run/not-rebooted && rm "+file)
	c.AwaitNoProblems(t)
}

// harmlessChanges adds and removes settings while a quota forbids the test pod.
func harmlessChanges(t *testing.T, c trialCluster, charts string) {
	worker := c.hosts[1].Name
	for _, h := range c.hosts[1:] {
		c.Shell(t, h.Name, "ip link add v.100 type veth peer name v-peer")
	}
	defer c.forbidTestPod(t)()
	const state = `findmnt -no TARGET /mnt/local-ssd; cat /proc/sys/net/ipv4/conf/v.100/arp_ignore; nft list tables | grep -c 'inet added'
systemctl show --property=InvocationID nftables`
	before := c.Shell(t, worker, state)
	apply := func(settings string) string {
		c.Write(t, c.spec(c.Name, "", settings, charts))
		if out := c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Stderr; strings.Contains(out, "not tested") {
			t.Errorf("up has skipped a test:\n%s", out)
		}
		c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
		c.verifyNoTrial(t, worker)
		return c.Shell(t, worker, state)
	}
	got := apply(`sysctls: {net.ipv4.conf.v/100.arp_ignore: 2}, files: [{path: /etc/nftables.conf, reload: [nftables], validate: "nft --check --file %s", content: "table inet added {}\n"}],
    units: [{name: 'mnt-local\x2dssd.mount', content: "[Mount]\nWhat=tmpfs\nWhere=/mnt/local-ssd\nType=tmpfs\n"},
    {name: kubelet, dropIns: [{name: ssd, content: "[Unit]\nRequiresMountsFor=/mnt/local-ssd\n"}]}]`)
	invocation := c.Shell(t, worker, "systemctl show --property=InvocationID nftables")
	if want := "/mnt/local-ssd\n2\n1\n" + invocation; got != want || before != "0\n0\n"+invocation {
		t.Errorf("got %q after %q, want %q", got, before, want)
	}
	if got, want := apply(""), "0\n1\n"+invocation; got != want { // The original file does not delete the table.
		t.Errorf("after the removal, got %q, want %q", got, want)
	}
}

func newNameServer(t *testing.T, c trialCluster) {
	for _, h := range c.hosts {
		c.Shell(t, h.Name, fmt.Sprintf("printf 'nameserver %s\nnameserver %s\n' >/etc/resolv.conf", c.gateway, c.hosts[2].Address))
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 2).Says(t, "restart the pods of cluster DNS")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

func podsCannotStart(t *testing.T, c trialCluster) {
	const dropIn = "/etc/containerd/conf.d/gpu.toml"
	worker := c.hosts[1].Name
	c.ShellInput(t, worker, "mkdir -p /etc/containerd/conf.d && cat >"+dropIn+" && systemctl restart containerd",
		"version = 3\n[plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.runc.options]\nBinaryName = '/usr/bin/missing'\n")
	defer c.AwaitNoProblems(t)
	defer c.Shell(t, worker, "rm "+dropIn+" && systemctl restart containerd")
	for _, command := range []string{"status", "doctor"} {
		c.CLI(t, command, c.Spec).Exits(t, 1).Says(t, "new pods cannot start", "/usr/bin/missing")
	}
}

// killDuring starts up with settings for the workers, and kills it when a script succeeds on the first one.
func (c trialCluster) killDuring(t *testing.T, settings, script, charts string) {
	worker := c.hosts[1].Name
	c.Shell(t, worker, "true") // This connection outlasts a lockout.
	c.Write(t, c.spec(c.Name, "", settings, charts))
	up := harness.Command{Args: []string{"up", c.Spec, "--yes"}}.Start(t)
	harness.Eventually(t, 2*time.Minute, "the host has the change", func(ctx context.Context) error {
		_, err := c.TryShell(ctx, worker, script)
		return err
	})
	up.Signal(t, syscall.SIGKILL)
	up.Wait(t)
	c.Write(t, c.spec(c.Name, "", "", charts))
}

func killedAfterLockout(t *testing.T, c trialCluster, charts string) {
	began, worker := time.Now(), c.hosts[1].Name
	c.Shell(t, worker, "systemd-run --unit=reloads sh -c 'while sleep 10; do systemctl daemon-reload; done'") // Each reload restarts a timer.
	defer c.Shell(t, worker, "systemctl stop reloads")
	c.killDuring(t, sshLockout, "test -e /var/lib/clusterctl/units/ssh.service", charts)
	_ = c.Host(worker).Close()
	if _, err := c.TryShell(t.Context(), worker, "true"); err == nil {
		t.Fatal("the host still accepts the login")
	}
	harness.Eventually(t, 3*time.Minute, "the host has rolled back", func(ctx context.Context) error {
		_, err := c.TryShell(ctx, worker, "test ! -e /var/lib/clusterctl/trial && grep ^rolled-back /var/lib/clusterctl/unconfirmed-change")
		return err
	})
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, "the host rolled back a change")
	c.verifyRecovery(t, began)
}

func rerunDuringTrial(t *testing.T, c trialCluster, charts string) {
	began := time.Now()
	c.killDuring(t, `files: [{path: /etc/unconfirmed, content: a}]`, "test -e /etc/unconfirmed", charts)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0).Says(t, "rolled back a change that an earlier run did not confirm")
	c.verifyRecovery(t, began)
}

// kubeletCannotStartPods breaks a step of the kubelet that a sandbox started directly in containerd does not have.
func kubeletCannotStartPods(t *testing.T, c trialCluster) {
	worker := c.hosts[1].Name
	c.Shell(t, worker, "mount -t tmpfs -o ro tmpfs /var/log/pods")
	defer c.AwaitNoProblems(t)
	defer c.Kubectl(t, "delete", "pod", "stuck", "--now")
	defer c.Shell(t, worker, "umount /var/log/pods")
	c.Kubectl(t, "run", "stuck", "--image="+release.NewFormat().ImageName(release.PauseImage), `--overrides={"spec":{"nodeName":"`+worker+`"}}`)
	harness.Eventually(t, 3*time.Minute, "status names the cause", func(context.Context) error {
		if r := c.CLI(t, "status", c.Spec); !strings.Contains(r.Stdout, "read-only file system") {
			return errors.New(r.Stdout)
		}
		return nil
	})
	c.CLI(t, "doctor", c.Spec).Exits(t, 1).Says(t, "new pods cannot start", "read-only file system")
}
