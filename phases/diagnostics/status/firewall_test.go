package status

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/components/linux"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
)

// vitalsWithFirewall runs the script on the firewall files of a node.
func vitalsWithFirewall(t *testing.T, n components.Node) observe.Vitals {
	t.Helper()
	root := t.TempDir()
	for _, r := range append(linux.Firewall(n), components.Public(n.Host.Name, "/etc/ufw/ufw.conf", []byte("ENABLED=yes\n"))) {
		file, ok := r.(resource.File)
		if !ok {
			continue
		}
		if err := os.MkdirAll(filepath.Dir(root+file.Path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(root+file.Path, file.Content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	script := "systemctl() { :; }\n" + strings.ReplaceAll(observe.VitalsScript, " /etc/", " "+root+"/etc/")
	out, err := exec.CommandContext(t.Context(), "sh", "-c", script).Output()
	if err != nil {
		t.Fatal(err)
	}
	return observe.ParseVitals(string(out))
}

func TestFirewallThatLacksANodeIsAProblem(t *testing.T) {
	for firewall, facts := range map[string]components.HostFacts{"ufw": {UFW: true}, "firewalld": {Firewalld: true}} {
		c := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 1, 2, ""), phasetest.NewSecrets(t))
		var s Status
		for _, h := range c.Inventory.Hosts {
			n := c.Node(h)
			if n.Facts = facts; h.Name == "worker-1" { // The run that added worker-2 has skipped it.
				n.Inventory.Hosts = n.Inventory.Hosts[:2]
			}
			vitals := vitalsWithFirewall(t, n)
			vitals.Identity.UID = "uid"
			s.Hosts = append(s.Hosts, Host{Name: h.Name, Role: string(h.Role), Address: h.Address.String(), vitals: vitals})
		}
		var found []finding.Finding
		s.compareFirewalls(c, func(f finding.Finding) { found = append(found, f) })
		want := "worker-1: " + firewall + " blocks pod traffic from worker-2, because its list of hosts is outdated; update the firewall: clusterctl up"
		if len(found) != 1 || !strings.HasPrefix(found[0].Text(), want) || !IsCause(found[0]) {
			t.Errorf("got %v, want %q", found, want)
		}

		c.Format.Kept = release.UFW | release.Firewalld
		s.compareFirewalls(c, func(f finding.Finding) { t.Errorf("the firewall is not managed: %s", f) })
		c.Format.Kept, s.Hosts[2].vitals.Identity.UID = 0, ""
		s.compareFirewalls(c, func(f finding.Finding) { t.Errorf("the host has not joined: %s", f) })
	}
}
