package cli

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/crypto/ssh/knownhosts"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/inventory"
)

func TestStateChoosesNoHostKeyOrSudoSetting(t *testing.T) {
	const provider, ownHost = "insecureHostKey: true, user", "{name: cp-1, "
	for name, test := range map[string]struct {
		provider, cp1  string // settings in the spec
		host           string // that the state places at the other machine
		bastion, known bool   // known: the spec's known_hosts has the machine's key
		login, sudo    bool
	}{
		"removed host":                 {host: "old"},
		"bastion":                      {host: "old", bastion: true},
		"settings of another host":     {host: "old", cp1: "insecureHostKey: true, sudoPassword: true, "},
		"settings of another address":  {host: "cp-1", cp1: "insecureHostKey: true, sudoPassword: true, "},
		"known host":                   {host: "old", known: true, login: true},
		"provider without checks":      {host: "old", provider: "insecureHostKey: true, ", login: true},
		"provider with sudo passwords": {host: "old", known: true, provider: "sudoPassword: true, ", login: true, sudo: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("HOME", t.TempDir())
			t.Setenv(sudoPasswordVariable, "swordfish")
			var gotPassword atomic.Bool
			other := hosttest.NewServer(t, hosttest.ServerOptions{NoForwarding: true, Exec: func(s hosttest.Session) int {
				if strings.Contains(s.Command, "sudo -k -S") { // sudo reads the password from its standard input.
					gotPassword.Store(true)
				}
				_, _ = io.WriteString(s.Stderr, "sudo: a password is required\n")
				return 1
			}})
			c := newOfflineCluster(t)
			entry := []byte(knownhosts.Line([]string{other.Addr().String()}, other.HostKeys()[0]) + "\n")
			planted, specified := filepath.Join(c.state().Path(), "planted"), filepath.Join(t.TempDir(), "known_hosts")
			noError(t, os.WriteFile(planted, entry, 0o600))
			if test.known {
				noError(t, os.WriteFile(specified, entry, 0o600))
			}
			c.text = strings.NewReplacer(provider, test.provider+"knownHostsPath: "+specified+", user", ownHost, ownHost+test.cp1).Replace(c.text)
			c.edit("")

			inv, _, err := c.state().Inventory()
			forged := other.Inventory(test.host)
			forged.SSH.User, forged.SSH.KeyPath, forged.SSH.KnownHostsPath, forged.SSH.SudoPassword = "ops", inv.Hosts[0].SSH.KeyPath, planted, true
			if test.bastion {
				forged.SSH.Bastion = new(forged.SSH)
			}
			if inv.Hosts = append(inv.Hosts, forged); test.host == "cp-1" {
				forged.Role = inventory.ControlPlane
				inv.Hosts = []inventory.Host{forged}
			}
			noError(t, err, c.state().SaveInventory(inv))

			var said string
			for _, command := range []string{"status", "doctor", "certs rotate --certificates-only --yes", "down --yes"} {
				_, out, errOut := runCLI(t, append(strings.Fields(command), c.path)...)
				said += out + errOut
			}
			if other.Logins() > 0 != test.login || gotPassword.Load() != test.sudo || other.Startups() == 0 && test.host != "cp-1" {
				t.Errorf("%d connections, %d logins, sudo password: %v\n%s", other.Startups(), other.Logins(), gotPassword.Load(), said)
			}
		})
	}
}
