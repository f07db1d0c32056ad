//go:build soak

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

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
