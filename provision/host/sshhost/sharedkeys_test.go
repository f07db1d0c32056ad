package sshhost_test

import (
	"maps"
	"os"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
)

func authorized(key ssh.PublicKey) string { return strings.TrimSpace(line("", key)) }

func TestSharedKeyCountsOnlyIfKnownHostsLacksTheHost(t *testing.T) {
	keys, other := threeKeys(t), signer(t, newKey(t)).PublicKey()
	s := hosttest.NewServer(t, hosttest.ServerOptions{HostKeys: keys})
	address, rsa, ed25519 := knownhosts.Normalize(s.Addr().String()), keys[1].PublicKey(), keys[2].PublicKey()
	for name, c := range map[string]struct {
		entry  string
		shared ssh.PublicKey
		want   ssh.PublicKey // nil: the login is refused
	}{
		"no entry":                     {"", ed25519, ed25519},
		"no entry, another key type":   {"", rsa, rsa},
		"no entry, another key":        {"", other, nil},
		"the entry is right":           {line(address, ed25519), other, ed25519},
		"the entry is wrong":           {line(address, other), ed25519, nil},
		"the key is revoked":           {line("@revoked *", ed25519), ed25519, nil},
		"a CA must vouch for the host": {line("@cert-authority "+address, other), ed25519, nil},
	} {
		shared := &sshhost.SharedKeys{Stored: func(at string) string { return map[string]string{address: authorized(c.shared)}[at] }}
		h := checked(t, s, known(t, c.entry))
		if err := hello(t, open(t, h, sshhost.Options{SharedKeys: shared})); (err == nil) != (c.want != nil) {
			t.Errorf("%s: the login returned %v", name, err)
		}
		if c.want == nil {
			c.want = c.shared
		}
		if got := shared.Of([]inventory.Host{h}); !maps.Equal(got, map[string]string{address: authorized(c.want)}) {
			t.Errorf("%s: the keys to share are %v", name, got)
		}
	}
}

func TestUncheckedHostKeyIsNotShared(t *testing.T) {
	shared := &sshhost.SharedKeys{Stored: func(string) string { return "" }}
	h := checked(t, hosttest.NewServer(t, hosttest.ServerOptions{}), known(t))
	h.SSH.Insecure = true
	if err := hello(t, open(t, h, sshhost.Options{SharedKeys: shared})); err != nil {
		t.Fatal(err)
	}
	if got := shared.Of([]inventory.Host{h}); len(got) > 0 {
		t.Errorf("the keys to share are %v", got)
	}
}

func TestOpenSSHGetsASharedKeyOnlyIfKnownHostsLacksTheHost(t *testing.T) {
	key, other := signer(t, newKey(t)).PublicKey(), signer(t, newKey(t)).PublicKey()
	options := sshhost.Options{SharedKeys: &sshhost.SharedKeys{Stored: func(string) string { return authorized(key) }}}
	for entry, replaced := range map[string]bool{"": true, line("[192.0.2.1]:2222", other): false, line("@revoked *", key): false} {
		hop := inventory.SSH{Address: "192.0.2.1", Port: 2222, KnownHostsPath: known(t, entry)}
		login := hop
		login.Bastion = &hop
		login, err := options.WithSharedKeys(login, t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		if replaced {
			entry = line("[192.0.2.1]:2222", key)
		}
		for _, path := range []string{login.KnownHostsPath, login.Bastion.KnownHostsPath} {
			if got, err := os.ReadFile(path); err != nil || string(got) != entry+"\n" {
				t.Errorf("ssh reads %q, want %q: %v", got, entry, err)
			}
		}
	}
}
