package static

import (
	"context"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"clusterctl/provision/event"
	"clusterctl/provision/inventory"
)

// homeWith makes a home with files below .ssh.
func homeWith(t *testing.T, files map[string]string) string {
	t.Helper()
	home := t.TempDir()
	for name, text := range files {
		path := filepath.Join(home, ".ssh", name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return home
}

// literals is a resolver that knows addresses only.
type literals struct{}

func (literals) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	a, err := netip.ParseAddr(host)
	return []netip.Addr{a}, err
}

const userConfig = `
Include conf.d/* ~/.ssh/none
Host cp1
	HostName 192.0.2.1
	Port = 2201
	User ops
	IdentityFile "~/.ssh/first"
	IdentityFile %d/.ssh/second-%r
	ProxyJump jump
Host far_away
	HostName 192.0.2.3
	ProxyJump outer,admin@[2001:db8::1]:2222
Host jump !cp1
	HostName gate.example.com
	IdentityFile ~/.ssh/gate
Host *
	User everybody
	HostName %h
`

func TestTheUsersSSHConfigurationSaysWhatTheSpecDoesNot(t *testing.T) {
	home := homeWith(t, map[string]string{"config": userConfig, "conf.d/outer": "Host outer\n Port 2300\n User out\nHost included\n Port 2400\n"})
	if err := os.Symlink("gone", filepath.Join(home, ".ssh/conf.d/dangling")); err != nil {
		t.Fatal(err)
	}
	s := load(t, "", `{name: a, address: cp1}, {name: b, address: cp1, privateAddress: 192.0.2.2, user: root, port: 22, keyPath: ~/own, bastion: {address: jump, port: 23}},
      {name: c, address: far_away}`, "  workers: [{name: default, hosts: [{name: w, address: included, privateAddress: 192.0.2.9}]}]\n")
	p := &Provider{resolver: literals{}, home: home}
	inv, err := p.Ensure(t.Context(), s, event.Discard)
	if err != nil {
		t.Fatal(err)
	}
	first := []string{"~/.ssh/first", "~/.ssh/second-ops"}
	want := []inventory.SSH{
		{Address: "192.0.2.1", Port: 2201, User: "ops", Identities: first,
			Bastion: &inventory.SSH{Address: "gate.example.com", Port: 22, User: "everybody", Identities: []string{"~/.ssh/gate"}}},
		{Address: "192.0.2.1", Port: 22, User: "root", KeyPath: "~/own",
			Bastion: &inventory.SSH{Address: "gate.example.com", Port: 23, User: "root", KeyPath: "~/own"}},
		{Address: "192.0.2.3", Port: 22, User: "everybody",
			Bastion: &inventory.SSH{Address: "2001:db8::1", Port: 2222, User: "admin",
				Bastion: &inventory.SSH{Address: "outer", Port: 2300, User: "out"}}},
		{Address: "included", Port: 2400, User: "everybody"},
	}
	for i, h := range inv.Hosts {
		if diff := cmp.Diff(want[i], h.SSH); diff != "" {
			t.Errorf("%s: %s", h.Name, diff)
		}
	}
	if got := inv.Hosts[0].Address.String(); got != "192.0.2.1" {
		t.Errorf("cluster address %s", got)
	}
}

func TestAnSSHConfigurationThatCannotBeFollowedIsRefused(t *testing.T) {
	for name, c := range map[string]struct{ config, says string }{
		"match":          {"Host x\nMatch host cp1 exec true\n Port 1\n", ":2: Match host cp1 exec true: this condition is not supported, so clusterctl cannot determine the Port setting for cp1; set the host's port field in the spec, or move Port from the Match section to a Host section"},
		"included match": {"Include more\n", "more:1: Match exec true: this condition is not supported, so clusterctl cannot determine the User setting for cp1"},
		"agent":          {"Match localnetwork 192.0.2.0/24\n IdentityAgent ~/a\n", "cannot determine the IdentityAgent setting for cp1"},
		"proxy command":  {"Host cp1\n ProxyCommand nc %x\n", "ProxyCommand nc %x contains an unsupported % token"},
		"token":          {"Host cp1\n HostName %C.example.com\n", "HostName %C.example.com contains an unsupported % token; replace the token with a literal value, or set the equivalent field in the spec"},
		"port":           {"Host cp1\n Port 99999\n", `cannot determine the port of cp1: port must be from 1 to 65535, got "99999"`},
		"jump":           {"Host cp1\n ProxyJump gate-%h\n", `does not support "%" tokens in a jump host; replace each token with the actual user, host or port`},
		"circle":         {"Host *\n ProxyJump gate\n", "contains a loop"},
		"includes":       {"Include config\n", "Include is nested"},
	} {
		home := homeWith(t, map[string]string{"config": c.config, "more": "Match exec true\n User x\n"})
		p := &Provider{resolver: literals{}, home: home}
		_, err := p.Preview(t.Context(), load(t, "", "{name: a, address: cp1}", ""))
		if err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: error %v, want %q", name, err, c.says)
		}
	}
}

func TestNoConfigurationIsFine(t *testing.T) {
	if got := preview(t, "", "{name: a, address: 192.0.2.1}"); got != "root@192.0.2.1:22" {
		t.Error(got)
	}
}

// preview says how the only host is reached.
func preview(t *testing.T, config, host string) string {
	t.Helper()
	files := map[string]string{"config": config}
	if config == "" {
		files = nil
	}
	changes, err := (&Provider{home: homeWith(t, files), user: "me"}).Preview(t.Context(), load(t, "", host, ""))
	if err != nil {
		return err.Error()
	}
	return changes[0].Detail
}

// TestConditionalSectionsCountAsForSSH: OpenSSH's own client gives the same answers with -G.
func TestConditionalSectionsCountAsForSSH(t *testing.T) {
	for config, want := range map[string]string{
		"Match all\n User ops\n":                                                   "ops@192.0.2.1:22",
		"Match host git.example.test exec \"true\"\n\tUser git\n":                  "root@192.0.2.1:22",
		"Match exec \"test 1 = 2 # x\" !host 192.0.2.*\n User git\n":               "root@192.0.2.1:22",
		"Match originalhost=192.0.2.1 localuser me\n User ops # mine\n":            "ops@192.0.2.1:22",
		"Match localuser you,!me\n User ops\n":                                     "root@192.0.2.1:22",
		"Match host 192.0.2.?,other\n Port=2200\nHost *\n Port 2300\n":             "root@192.0.2.1:2200",
		"Host 192.0.2.1\n User ops\nMatch user ops\n Port 2200\n":                  "ops@192.0.2.1:2200",
		"Match user ops\n Port 2200\nHost 192.0.2.1\n User ops\n":                  "ops@192.0.2.1:22",
		"Host *\n HostName 192.0.2.7\nMatch host 192.0.2.7\n User ops\n":           "ops@192.0.2.7:22, cluster address 192.0.2.1",
		"Match final\n User late\nHost *\n Port 2200\nMatch !final\n User early\n": "early@192.0.2.1:2200",
		"Match canonical\n User ops\n":                                             "root@192.0.2.1:22",
		"Match exec true\n Compression yes\n":                                      "root@192.0.2.1:22",
		"Host *\n User ops\nMatch exec true\n User other\n":                        "ops@192.0.2.1:22",
	} {
		if got := preview(t, config, "{name: a, address: 192.0.2.1}"); got != want {
			t.Errorf("%q: %s, want %s", config, got, want)
		}
	}
}

func TestConfigurationThatTheSpecDoesNotNeedIsNoError(t *testing.T) {
	const full = "{name: a, address: 192.0.2.1, user: ops, port: 2200, keyPath: ~/key}"
	for _, config := range []string{
		"Match exec true\n User git\n Port 1\n IdentityFile x\n IdentityAgent y\n IdentitiesOnly yes\n",
		"Include config\n",
	} {
		if got := preview(t, config, full); got != "ops@192.0.2.1:2200" {
			t.Errorf("%q: %s", config, got)
		}
	}
	if got := preview(t, "Include config\n", "{name: a, address: 192.0.2.1}"); !strings.Contains(got, "set user, port and keyPath in the spec") {
		t.Error(got)
	}
}

func TestAgentAndCertificatesOfTheConfiguration(t *testing.T) {
	home := homeWith(t, map[string]string{"config": "Host *\n IdentityAgent ~/agent.sock\n IdentitiesOnly yes\n" +
		" IdentityFile \"~/.ssh/my key\"\n CertificateFile ~/.ssh/%r-cert.pub\n"})
	inv, err := (&Provider{home: home}).plan(load(t, "", "{name: a, address: 192.0.2.1}, {name: b, address: 192.0.2.2, keyPath: ~/own}, {name: c, address: 192.0.2.3}", ""))
	if err != nil {
		t.Fatal(err)
	}
	want := []inventory.SSH{
		{Address: "192.0.2.1", Port: 22, User: "root", Agent: "~/agent.sock", IdentitiesOnly: true,
			Identities: []string{"~/.ssh/my key"}, Certificates: []string{"~/.ssh/root-cert.pub"}},
		{Address: "192.0.2.2", Port: 22, User: "root", Agent: "~/agent.sock", KeyPath: "~/own"},
	}
	for i, w := range want {
		if diff := cmp.Diff(w, inv.Hosts[i].SSH); diff != "" {
			t.Errorf("%s: %s", inv.Hosts[i].Name, diff)
		}
	}
}
