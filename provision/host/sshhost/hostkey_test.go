package sshhost_test

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/testenv"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
)

// threeKeys is an ecdsa, an rsa and an ed25519 key, in this order.
func threeKeys(t *testing.T) []ssh.Signer {
	t.Helper()
	ec, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	rs, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	var out []ssh.Signer
	for _, k := range []crypto.Signer{ec, rs, newKey(t)} {
		s, err := ssh.NewSignerFromKey(k)
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, s)
	}
	return out
}

// known writes a known_hosts file.
func known(t *testing.T, lines ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "known hosts")
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func line(name string, key ssh.PublicKey) string {
	return name + " " + strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))
}

// checked is the server's inventory with its key checked against file.
func checked(t *testing.T, s *hosttest.Server, file string) inventory.Host {
	t.Helper()
	inv := s.Inventory("h1")
	inv.SSH.Insecure = false
	inv.SSH.KnownHostsPath = file
	inv.SSH.KeyPath = keyFile(t, "")
	return inv
}

func TestKnownKeyTypeIsAskedForFirst(t *testing.T) {
	keys := threeKeys(t)
	s := hosttest.NewServer(t, hosttest.ServerOptions{HostKeys: keys})
	for _, k := range keys {
		file := known(t, line(knownhosts.Normalize(s.Addr().String()), k.PublicKey()))
		before, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if err := hello(t, open(t, checked(t, s, file), sshhost.Options{})); err != nil {
			t.Errorf("only %s is known: %v", k.PublicKey().Type(), err)
		}
		if after, err := os.ReadFile(file); err != nil || string(after) != string(before) {
			t.Errorf("the known_hosts file was changed: %v", err)
		}
	}
}

func TestChangedHostKeyIsFinalAndTellsBothFingerprints(t *testing.T) {
	keys, other := threeKeys(t), signer(t, newKey(t)).PublicKey()
	s := hosttest.NewServer(t, hosttest.ServerOptions{HostKeys: keys})
	file := known(t, "# first line", line(knownhosts.Normalize(s.Addr().String()), other))
	err := hello(t, open(t, checked(t, s, file), sshhost.Options{}))
	wantUnreachable(t, err, "host key changed",
		ssh.FingerprintSHA256(other), ssh.FingerprintSHA256(keys[2].PublicKey()), file+":2",
		fmt.Sprintf("; if the machine was recreated, run: ssh-keygen -R \"[127.0.0.1]:%d\" -f %q", s.Addr().Port, file))
	if s.Startups() != 1 || len(s.Offered()) != 0 {
		t.Errorf("%d connections, %d keys were offered", s.Startups(), len(s.Offered()))
	}
}

func TestHostKeyOfAnotherTypeOnlyIsAMismatch(t *testing.T) {
	keys := threeKeys(t)
	s := hosttest.NewServer(t, hosttest.ServerOptions{HostKeys: keys[:1]})
	file := known(t, line(knownhosts.Normalize(s.Addr().String()), keys[2].PublicKey()))
	err := hello(t, open(t, checked(t, s, file), sshhost.Options{}))
	wantUnreachable(t, err, "host key changed", ssh.FingerprintSHA256(keys[0].PublicKey()), ssh.FingerprintSHA256(keys[2].PublicKey()))
}

func TestUnknownHostIsRefusedWithItsFingerprint(t *testing.T) {
	s := hosttest.NewServer(t, hosttest.ServerOptions{})
	for _, file := range []string{known(t), filepath.Join(t.TempDir(), "not there")} {
		err := hello(t, open(t, checked(t, s, file), sshhost.Options{}))
		wantUnreachable(t, err, "host key is not known", ssh.FingerprintSHA256(s.HostKeys()[0]),
			"; verify this fingerprint on the host's console, then connect once to accept the key: ssh -o 'UserKnownHostsFile=\""+file,
			fmt.Sprintf("-p %d root@127.0.0.1", s.Addr().Port))
		if s.Startups() > 2 {
			t.Errorf("%d connections", s.Startups())
		}
		if _, err := os.Stat(file); err != nil && !os.IsNotExist(err) {
			t.Error(err)
		}
	}
}

func TestHashedEntriesAreUnderstood(t *testing.T) {
	s := hosttest.NewServer(t, hosttest.ServerOptions{})
	name := knownhosts.HashHostname(knownhosts.Normalize(s.Addr().String()))
	if err := hello(t, open(t, checked(t, s, known(t, line(name, s.HostKeys()[0]))), sshhost.Options{})); err != nil {
		t.Error(err)
	}
}

func TestNameInTheSpecAddressInTheFile(t *testing.T) {
	s := hosttest.NewServer(t, hosttest.ServerOptions{HostKeys: threeKeys(t)})
	inv := checked(t, s, known(t, line(knownhosts.Normalize(s.Addr().String()), s.HostKeys()[0])))
	inv.SSH.Address = "localhost"
	if addrs, err := net.LookupHost("localhost"); err != nil || addrs[0] != "127.0.0.1" {
		t.Skip("localhost is not 127.0.0.1 here")
	}
	if err := hello(t, open(t, inv, sshhost.Options{})); err != nil {
		t.Error(err)
	}
}

func TestIPv6HostIsKnownWithBracketsAndPort(t *testing.T) {
	if l, err := net.Listen("tcp", "[::1]:0"); err != nil {
		t.Skip("no IPv6 here")
	} else {
		_ = l.Close()
	}
	s := hosttest.NewServer(t, hosttest.ServerOptions{Addr: "[::1]:0"})
	file := known(t, line(fmt.Sprintf("[::1]:%d", s.Addr().Port), s.HostKeys()[0]))
	if err := hello(t, open(t, checked(t, s, file), sshhost.Options{})); err != nil {
		t.Error(err)
	}
}

func TestRevokedHostKeyIsRefused(t *testing.T) {
	s := hosttest.NewServer(t, hosttest.ServerOptions{})
	name := knownhosts.Normalize(s.Addr().String())
	file := known(t, line(name, s.HostKeys()[0]), "@revoked "+line("*", s.HostKeys()[0]))
	wantUnreachable(t, hello(t, open(t, checked(t, s, file), sshhost.Options{})), "is marked as revoked in "+file+":2",
		"; give the host a new SSH host key, and add the new key to known_hosts")
}

func TestRejectedHostCertificateHasItsOwnRemedy(t *testing.T) {
	ca, key := signer(t, newKey(t)), signer(t, newKey(t))
	for _, c := range []struct {
		principal string
		end       uint64
		want      string
	}{
		{"127.0.0.1", 86400, "the SSH host certificate expired at 1970-01-02T00:00:00Z; renew the certificate on the host and reload sshd"},
		{"other", ssh.CertTimeInfinity, "; check the host's certificate and the @cert-authority line in known_hosts"},
	} {
		cert := &ssh.Certificate{Key: key.PublicKey(), CertType: ssh.HostCert, ValidPrincipals: []string{c.principal}, ValidBefore: c.end}
		if err := cert.SignCert(rand.Reader, ca); err != nil {
			t.Fatal(err)
		}
		certified, err := ssh.NewCertSigner(cert, key)
		if err != nil {
			t.Fatal(err)
		}
		s := hosttest.NewServer(t, hosttest.ServerOptions{HostKeys: []ssh.Signer{certified}})
		file := known(t, "@cert-authority "+line(knownhosts.Normalize(s.Addr().String()), ca.PublicKey()))
		wantUnreachable(t, hello(t, open(t, checked(t, s, file), sshhost.Options{})), c.want)
	}
}

func TestDamagedKnownHostsFileHasItsOwnRemedy(t *testing.T) {
	s := hosttest.NewServer(t, hosttest.ServerOptions{})
	wantUnreachable(t, hello(t, open(t, checked(t, s, known(t, "damaged")), sshhost.Options{})), "cannot read known hosts",
		"; check the permissions and contents of that file on this machine")
}

func TestInsecureIsExplicit(t *testing.T) {
	s := hosttest.NewServer(t, hosttest.ServerOptions{})
	inv := checked(t, s, known(t, line(knownhosts.Normalize(s.Addr().String()), signer(t, newKey(t)).PublicKey())))
	inv.SSH.Insecure = true
	if err := hello(t, open(t, inv, sshhost.Options{})); err != nil {
		t.Error(err)
	}
}

func TestBastionsKeyIsCheckedToo(t *testing.T) {
	bastion, target := hosttest.NewServer(t, hosttest.ServerOptions{}), hosttest.NewServer(t, hosttest.ServerOptions{})
	entry := func(s *hosttest.Server) string {
		return line(knownhosts.Normalize(s.Addr().String()), s.HostKeys()[0])
	}
	inv := checked(t, target, known(t, entry(target), entry(bastion)))
	jump := checked(t, bastion, inv.SSH.KnownHostsPath).SSH
	inv.SSH.Bastion = &jump
	if err := hello(t, open(t, inv, sshhost.Options{})); err != nil {
		t.Error(err)
	}
	jump.KnownHostsPath = known(t, entry(target))
	err := hello(t, open(t, inv, sshhost.Options{}))
	wantUnreachable(t, err, "bastion 127.0.0.1", "host key is not known", ssh.FingerprintSHA256(bastion.HostKeys()[0]))
}

// TestAdviceToAcceptAHostKeyLeadsThroughTheBastions has the real ssh do it, where each bastion takes its own key alone.
func TestAdviceToAcceptAHostKeyLeadsThroughTheBastions(t *testing.T) {
	testenv.Commands(t, "ssh")
	t.Setenv("SSH_AUTH_SOCK", "")
	bastion := func() (*hosttest.Server, inventory.SSH) {
		key := newKey(t)
		s := hosttest.NewServer(t, hosttest.ServerOptions{Authorized: []ssh.PublicKey{signer(t, key).PublicKey()}})
		out := checked(t, s, known(t, line(knownhosts.Normalize(s.Addr().String()), s.HostKeys()[0]))).SSH
		out.KeyPath = writeKey(t, t.TempDir(), "jump key", key, "")
		return s, out
	}
	_, first := bastion()
	_, second := bastion()
	target := hosttest.NewServer(t, hosttest.ServerOptions{})
	inv := checked(t, target, known(t))
	first.User, second.Bastion, inv.SSH.Bastion = "jump", &first, &second
	err := hello(t, open(t, inv, sshhost.Options{}))
	wantUnreachable(t, err, "host key is not known")
	_, command, _ := strings.Cut(err.Error(), "connect once to accept the key: ssh ")
	// Nobody is there to say yes. What follows is the login, which may fail.
	out, _ := exec.CommandContext(t.Context(), "sh", "-c", "ssh -o StrictHostKeyChecking=accept-new "+command+" true").CombinedOutput()
	if err := hello(t, open(t, inv, sshhost.Options{})); err != nil {
		t.Errorf("%v after\n%s\n%s", err, command, out)
	}
}

func TestWhyAHostIsNotReachedDecidesWhatHelps(t *testing.T) {
	dial := func(err error) func(context.Context, string, string) (net.Conn, error) {
		return func(context.Context, string, string) (net.Conn, error) {
			return nil, &net.OpError{Op: "dial", Err: err}
		}
	}
	s := sixTries(t, newKey(t))
	inv := s.Inventory("h1")
	inv.SSH.KeyPath = keyFile(t, "")
	for name, c := range map[string]struct {
		o      sshhost.Options
		silent bool // nothing answers
		helps  string
	}{
		"refused key":        {sshhost.Options{}, false, "add the key to root's authorized_keys on the host"},
		"refused connection": {sshhost.Options{Dial: dial(syscall.ECONNREFUSED)}, false, "check that sshd is running and"},
		"no way from here":   {sshhost.Options{Dial: dial(syscall.ENETUNREACH)}, false, "check this machine's network or VPN for a route to the host"},
		"no such name":       {sshhost.Options{Dial: dial(&net.DNSError{IsNotFound: true})}, false, "check the hostname in the spec, or use an IP address instead"},
		"no route":           {sshhost.Options{Dial: dial(syscall.EHOSTUNREACH)}, true, "check that the host is up and that no firewall blocks SSH"},
		"no answer":          {sshhost.Options{Dial: dial(os.ErrDeadlineExceeded)}, true, "check that the host is up"},
	} {
		c.o.ConnectTimeout = 300 * time.Millisecond
		if u := wantUnreachable(t, hello(t, open(t, inv, c.o)), "; "+c.helps); (u.Cause == host.NoAnswer) != c.silent || u.Cause.Rejected() != (name == "refused key") {
			t.Errorf("%s: cause %q: %v", name, u.Cause, u)
		}
	}
}
