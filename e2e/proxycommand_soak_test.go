//go:build soak

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"clusterctl/e2e/harness"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
)

// TestProxyCommand manages hosts whose sshd listens only on loopback, behind a relay that stands for a vendor's agent.
func TestProxyCommand(t *testing.T) {
	rack := harness.NewRack(t, "tunnel-hosts")
	inv := rack.Machines(t, "plane")
	c := harness.NewCluster(t, "tunnel", rack.Spec("tunnel", inv))
	c.Hosts = host.NewPool(inv, sshhost.NewFleet(sshhost.Options{}).Open) // These connections outlast the restart of sshd.
	for _, h := range inv.Hosts {
		c.Shell(t, h.Name, `systemd-run --socket-property=ListenStream=2222 /lib/systemd/systemd-socket-proxyd 127.0.0.1:22 &&
sed -i '1i ListenAddress 127.0.0.1' /etc/ssh/sshd_config && systemctl restart ssh`)
	}
	c.CLI(t, "ssh", c.Spec, "plane", "--", "true").Exits(t, 4).Says(t, "refused")

	const tunnel = "#!/bin/bash\nexec 3<>\"/dev/tcp/$1/2222\"\ncat <&3 &\nexec cat >&3\n"
	if err := os.WriteFile(filepath.Join(filepath.Dir(c.Spec), "tunnel"), []byte(tunnel), 0o700); err != nil {
		t.Fatal(err)
	}
	c.Edit(t, "ssh: {", `ssh: {proxyCommand: [./tunnel, "%h"], `)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	c.CLI(t, "status", c.Spec).Exits(t, 0)
	c.CLI(t, "ssh", c.Spec, "plane").Exits(t, 0) // with OpenSSH

	t.Run("SlowTunnelIsCut", func(t *testing.T) { slowTunnelIsCut(t, c) })

	t.Log("a removed host is cleaned up through the command of the others")
	text, err := os.ReadFile(c.Spec)
	if err != nil {
		t.Fatal(err)
	}
	c.Write(t, regexp.MustCompile(`(?m)^  workers:.*\n(    .*\n)*`).ReplaceAllString(string(text), ""))
	c.CLI(t, "up", c.Spec, "--yes", "--allow-remove-all-workers").Exits(t, 0)
	c.Write(t, string(text))
	c.Shell(t, inv.Workers()[0].Name, "! systemctl is-active kubelet")
}

// slowTunnel carries 0.7 MB/s in each direction, and ends while the file "cut" exists.
const slowTunnel = `#!/usr/bin/perl
use IO::Socket::INET; use IO::Select;
my $far = IO::Socket::INET->new("$ARGV[0]:2222") or die "$!\n";
my $both = IO::Select->new($far, \*STDIN);
until (-e "cut") {
  for my $from ($both->can_read(0.05)) {
    my $n = sysread($from, my $data, 4096) or exit;
    syswrite($from == $far ? \*STDOUT : $far, $data);
    select(undef, undef, undef, $n / 700_000);
  }
}
print STDERR "session closed\n";
`

func slowTunnelIsCut(t *testing.T, c *harness.Cluster) {
	dir := filepath.Dir(c.Spec)
	if err := os.WriteFile(filepath.Join(dir, "tunnel"), []byte(slowTunnel), 0o700); err != nil {
		t.Fatal(err)
	}
	c.Edit(t, "kubernetes: {", "kubernetes: {kubeletConfig: {maxPods: 50}, apiServerArgs: {event-ttl: 2h}, ")
	for moment, args := range map[string][]string{"restart kube-apiserver": {"up", c.Spec, "--yes"}, "take and verify": {"etcd", "backup", c.Spec}} {
		run := harness.Command{Args: append(args, "-o", "json")}.Start(t)
		run.Prints(t, 3*time.Minute, `"text":"`+moment)
		cut := exec.CommandContext(t.Context(), "sh", "-c", `sleep 1.5; touch "$0"; sleep 5; rm "$0"`, filepath.Join(dir, "cut"))
		if err := cut.Run(); err != nil {
			t.Fatal(err)
		}
		run.Wait(t).Exits(t, 0).Says(t, "session closed")
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}
