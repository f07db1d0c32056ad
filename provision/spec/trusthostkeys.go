package spec

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"
)

// acceptsHostKey is the effect of known_hosts and insecureHostKey. The value of its use is a host's route, and its scope is a key.
const acceptsHostKey effect = "would be accepted with an SSH host key that the trusted checkout does not list"

const anyHostKey = "any"

// hostKeyUses returns the keys that a host may present. A pipeline installs the known_hosts beside the specs as the user's file.
func (c *Cluster) hostKeyUses(s SSHSettings, address, route string) (out []use) {
	if s.InsecureHostKey {
		return []use{{effect: acceptsHostKey, value: route, scope: anyHostKey}}
	}
	file := s.KnownHostsPath
	if file == "" || file == "~/.ssh/known_hosts" {
		file = "known_hosts"
	}
	for _, path := range []string{c.Beside(file), c.Beside("../" + file)} { // The specs may be in a subdirectory of the checkout.
		for _, known := range knownKeys(path, net.JoinHostPort(address, strconv.Itoa(cmp.Or(s.Port, DefaultSSHPort)))) {
			out = append(out, use{effect: acceptsHostKey, value: route, scope: ssh.FingerprintSHA256(known.Key)})
		}
	}
	return out
}

// knownKeys returns the keys and certificate authorities that a file lists for HOST:PORT. A login reports an unusable file.
func knownKeys(path, address string) []knownhosts.KnownKey {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	check, err := knownhosts.New(path)
	if err != nil {
		return nil
	}
	if mismatch, ok := errors.AsType[*knownhosts.KeyError](check(address, &net.TCPAddr{}, noKey{})); ok {
		return mismatch.Want
	}
	return nil
}

// noKey equals no key in a file, so that a check lists those that it expected.
type noKey struct{ ssh.PublicKey }

func (noKey) Marshal() []byte { return nil }

// hostKeyRefusal refuses another key for a host of the trusted checkout. A new host brings its own.
func (t *trust) hostKeyRefusal(u use) string {
	known := t.permitted[use{effect: sendsHostSecrets, field: "host", value: u.value}]
	if !known || t.permitted[u] || t.permitted[use{effect: acceptsHostKey, value: u.value, scope: anyHostKey}] {
		return ""
	}
	return fmt.Sprintf("the host at %s %s", u.value, u.effect)
}
