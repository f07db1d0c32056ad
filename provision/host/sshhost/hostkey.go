package sshhost

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/skeema/knownhosts"
	"golang.org/x/crypto/ssh"
	xknownhosts "golang.org/x/crypto/ssh/knownhosts"

	"clusterctl/provision/remedy"
)

// globalKnownHosts is read besides the user's own file, as ssh does (ssh_config(5),
// GlobalKnownHostsFile).
const globalKnownHosts = "/etc/ssh/ssh_known_hosts"

// HostKeyError says that the key a server showed is not the one that is known for it, or that
// none is known.
type HostKeyError struct {
	Host, Addr string
	User       string
	Way        []string // options of ssh that lead there; none: it is reached directly
	Proxied    bool     // the way includes a proxy command
	Shown      string   // type and fingerprint
	Known      []string // type, fingerprint and file:line of each known key; empty: unknown host
	Shared     bool     // Known is from Options.SharedKeys, which an entry in File overrides
	File       string   // the known_hosts file to change
}

func (e *HostKeyError) Error() string {
	if len(e.Known) == 0 {
		return fmt.Sprintf("host key is not known: the host presented %s", e.Shown)
	}
	return fmt.Sprintf("host key changed: the host presented %s, but the known key is %s", e.Shown, strings.Join(e.Known, ", "))
}

func (e *HostKeyError) remedy() remedy.Steps {
	name := knownhosts.Normalize(e.Addr)
	if len(e.Known) > 0 && !e.Shared {
		return remedy.Do("if the machine was recreated, run").Run("ssh-keygen", "-R", name, "-f", e.File).Then("otherwise this may be a man-in-the-middle attack")
	}
	at, port, _ := net.SplitHostPort(e.Addr) // made by JoinHostPort
	if e.Proxied {                           // The command may contain a secret, so the message omits it.
		return remedy.Do("verify this fingerprint on the host's console, then accept the key by connecting once through the proxy command").Run("clusterctl", "ssh", "SPEC", "HOST")
	}
	return remedy.Do("verify this fingerprint on the host's console, then connect once to accept the key").Run("ssh", "-o", `UserKnownHostsFile="`+e.File+`"`).Args(append(slices.Clone(e.Way), "-p", port, e.User+"@"+at)...)
}

// hostKeyCheck is the check of one handshake. passed and err say how it went.
type hostKeyCheck struct {
	callback   ssh.HostKeyCallback
	algorithms []string
	shared     ssh.PublicKey // nil if known_hosts has the host, or no key is shared
	key        ssh.PublicKey // that the server presented
	passed     bool
	err        error
}

// plainHostKeys is what is asked for when nothing is known, the shortest keys first.
func plainHostKeys() []string {
	return []string{
		ssh.KeyAlgoED25519, ssh.KeyAlgoECDSA256, ssh.KeyAlgoECDSA384, ssh.KeyAlgoECDSA521,
		ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256,
	}
}

// hostKeyCheck prepares the check of the server at remote. The types of the keys that we know
// are asked for first, so that a server with several keys shows the known one.
func (h *Host) hostKeyCheck(remote net.Addr) (*hostKeyCheck, error) {
	c := &hostKeyCheck{algorithms: plainHostKeys()}
	if h.ssh.Insecure {
		c.callback = func(string, net.Addr, ssh.PublicKey) error { c.passed = true; return nil }
		return c, nil
	}
	db, err := h.knownHosts()
	if err != nil {
		return nil, &advisedError{err: fmt.Errorf("cannot read known hosts: %w", err), next: remedy.Do("check the permissions and contents of that file on this machine")}
	}
	name := h.addr
	if len(db.HostKeyAlgorithms(name)) == 0 {
		if _, isTCP := remote.(*net.TCPAddr); isTCP && len(db.HostKeyAlgorithms(remote.String())) > 0 {
			name = remote.String() // the spec has the name, the file the address
		}
	}
	// Like OpenSSH, accept the key of the entry without a port if the port has no entry. Another key there proves nothing.
	bare, _, _ := net.SplitHostPort(name) // made by JoinHostPort
	portless := name
	if len(db.HostKeyAlgorithms(name)) == 0 {
		portless = net.JoinHostPort(bare, "22")
	}
	if len(db.HostKeyAlgorithms(name)) == 0 {
		c.shared = h.o.SharedKeys.lookUp(h.addr)
	}
	if c.shared != nil {
		c.algorithms = withFirst(algorithmsOf(c.shared), c.algorithms)
	}
	c.algorithms = withFirst(db.HostKeyAlgorithms(portless), c.algorithms)
	check := db.HostKeyCallback()
	c.callback = func(_ string, remote net.Addr, key ssh.PublicKey) error {
		if err := check(name, remote, key); err != nil && check(portless, remote, key) != nil {
			c.err = h.unlessShared(h.hostKeyError(err, key), c.shared, key)
		}
		c.key, c.passed = key, c.err == nil
		return c.err
	}
	return c, nil
}

// unlessShared compares a key with the shared one, which may be nil, if err only says that known_hosts lacks the host.
func (h *Host) unlessShared(err error, shared, key ssh.PublicKey) error {
	unknown, ok := errors.AsType[*HostKeyError](err)
	if !ok || len(unknown.Known) > 0 || shared == nil {
		return err
	}
	if sameKey(shared, key) {
		return nil
	}
	unknown.Known, unknown.Shared = []string{describe(shared) + " (in the cluster state)"}, true
	return unknown
}

func withFirst(first, rest []string) []string {
	return append(slices.Clone(first), slices.DeleteFunc(rest, func(a string) bool { return slices.Contains(first, a) })...)
}

// knownHostsFiles lists the files that exist. None at all is fine: then no host is known.
func (h *Host) knownHostsFiles() []string {
	files := []string{h.knownHostsFile(), globalKnownHosts}
	return slices.DeleteFunc(files, func(f string) bool {
		_, err := os.Stat(f)
		return errors.Is(err, fs.ErrNotExist)
	})
}

// parsedKnownHosts has a func() (*knownhosts.HostKeyDB, error) for each path and content of the user's file.
var parsedKnownHosts sync.Map

// knownHosts parses each version of the files once. It reads the user's file first, because the library has no size limit.
func (h *Host) knownHosts() (*knownhosts.HostKeyDB, error) {
	content, err := h.o.readFile(h.knownHostsFile())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	parse, _ := parsedKnownHosts.LoadOrStore(fmt.Sprint(h.knownHostsFile(), sha256.Sum256(content)),
		sync.OnceValues(func() (*knownhosts.HostKeyDB, error) { return knownhosts.NewDB(h.knownHostsFiles()...) }))
	return parse.(func() (*knownhosts.HostKeyDB, error))()
}

func (h *Host) knownHostsFile() string {
	return h.o.expand(cmp.Or(h.ssh.KnownHostsPath, "~/.ssh/known_hosts"))
}

// hostKeyError tells what is known and what was shown.
func (h *Host) hostKeyError(err error, key ssh.PublicKey) error {
	out := &HostKeyError{Host: h.name, Addr: h.addr, User: h.ssh.User, Way: proxyArgs(h.ssh), Shown: describe(key), File: h.knownHostsFile()}
	for hop := &h.ssh; hop != nil; hop = hop.Bastion {
		out.Proxied = out.Proxied || hop.Proxy != nil
	}
	if r, ok := errors.AsType[*xknownhosts.RevokedError](err); ok {
		return &advisedError{
			err:  fmt.Errorf("host key %s is marked as revoked in %s:%d", describe(key), r.Revoked.Filename, r.Revoked.Line),
			next: remedy.Do("give the host a new SSH host key, and add the new key to known_hosts"),
		}
	}
	var ke *xknownhosts.KeyError
	if !errors.As(err, &ke) {
		if cert, ok := key.(*ssh.Certificate); ok {
			return hostCertificateError(cert, err)
		}
		return fmt.Errorf("cannot verify host key %s: %w", describe(key), err)
	}
	for i, k := range ke.Want {
		if i == 0 {
			out.File = k.Filename
		}
		out.Known = append(out.Known, fmt.Sprintf("%s (%s:%d)", describe(k.Key), k.Filename, k.Line))
	}
	return out
}

// hostCertificateError explains why a host certificate was rejected.
func hostCertificateError(cert *ssh.Certificate, err error) error {
	if end := int64(cert.ValidBefore); end >= 0 && end <= time.Now().Unix() { // negative: it never expires
		return &advisedError{
			err:  fmt.Errorf("the SSH host certificate expired at %s", time.Unix(end, 0).UTC().Format(time.RFC3339)),
			next: remedy.Do("renew the certificate on the host and reload sshd"),
		}
	}
	return &advisedError{
		err:  fmt.Errorf("cannot verify the SSH host certificate: %w", err),
		next: remedy.Do("check the host's certificate and the @cert-authority line in known_hosts"),
	}
}

func describe(key ssh.PublicKey) string {
	return strings.TrimPrefix(key.Type(), "ssh-") + " " + ssh.FingerprintSHA256(key)
}
