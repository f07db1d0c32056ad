package sshhost

import (
	"bytes"
	"cmp"
	"errors"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"

	"github.com/skeema/knownhosts"
	"golang.org/x/crypto/ssh"

	"clusterctl/provision/inventory"
)

// SharedKeys exchanges verified host keys with other operators. Keys are in the format of authorized_keys, and addresses
// in that of known_hosts. It is safe for concurrent use, and a nil SharedKeys has no keys.
type SharedKeys struct {
	// Stored returns the key that an operator has verified for an address, or "". It counts only if known_hosts has no entry.
	Stored func(address string) string

	accepted sync.Map // keys by address
}

// Of returns the keys of hosts and their bastions by address: those that a login has accepted, or else the stored ones.
func (s *SharedKeys) Of(hosts []inventory.Host) map[string]string {
	if s == nil {
		return nil
	}
	out := map[string]string{}
	for _, h := range hosts {
		for hop := &h.SSH; hop != nil; hop = hop.Bastion {
			address := knownhosts.Normalize(net.JoinHostPort(hop.Address, strconv.Itoa(cmp.Or(hop.Port, defaultPort))))
			if key, ok := s.accepted.Load(address); ok {
				out[address] = key.(string)
			} else if key := s.Stored(address); key != "" {
				out[address] = key
			}
		}
	}
	return out
}

// WithSharedKeys returns a login for OpenSSH. Each hop that known_hosts lacks gets a file in dir with its shared key instead.
func (o Options) WithSharedKeys(login inventory.SSH, dir string) (inventory.SSH, error) {
	if login.Bastion != nil {
		bastion, err := o.WithSharedKeys(*login.Bastion, dir)
		if err != nil {
			return login, err
		}
		login.Bastion = &bastion
	}
	h, remote := newHost(login.Address, login, o.withDefaults(), nil), new(net.TCPAddr)
	check, err := h.hostKeyCheck(remote)
	if err != nil || check.shared == nil || check.callback(h.addr, remote, check.shared) != nil { // ssh reports what is wrong with its file.
		return login, nil
	}
	f, err := os.CreateTemp(dir, "known_hosts")
	if err != nil {
		return login, err
	}
	_, err = f.WriteString(knownhosts.Line([]string{h.addr}, check.shared) + "\n")
	login.KnownHostsPath = f.Name()
	return login, errors.Join(err, f.Close())
}

// lookUp returns the stored key of host:port, or nil.
func (s *SharedKeys) lookUp(addr string) ssh.PublicKey {
	if s == nil {
		return nil
	}
	key, _, _, _, _ := ssh.ParseAuthorizedKey([]byte(s.Stored(knownhosts.Normalize(addr)))) // Any other text is not a key.
	return key
}

// accept records the key that host:port has proven to own.
func (s *SharedKeys) accept(addr string, key ssh.PublicKey) {
	if s != nil {
		s.accepted.Store(knownhosts.Normalize(addr), strings.TrimSpace(string(ssh.MarshalAuthorizedKey(plainKey(key)))))
	}
}

// plainKey returns the key of a certificate, or any other key as it is.
func plainKey(key ssh.PublicKey) ssh.PublicKey {
	if cert, ok := key.(*ssh.Certificate); ok {
		return cert.Key
	}
	return key
}

func sameKey(a, b ssh.PublicKey) bool { return bytes.Equal(a.Marshal(), b.Marshal()) }

// algorithmsOf returns the host key algorithms that use a key.
func algorithmsOf(key ssh.PublicKey) []string {
	if key.Type() == ssh.KeyAlgoRSA {
		return []string{ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256}
	}
	return []string{key.Type()}
}
