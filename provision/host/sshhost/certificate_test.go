package sshhost_test

import (
	"bytes"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"encoding/pem"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
)

// certify writes the certificate of a key that lets user in until the end.
func certify(t testing.TB, ca, key ed25519.PrivateKey, path, user string, end time.Time) *ssh.Certificate {
	t.Helper()
	cert := &ssh.Certificate{Key: signer(t, key).PublicKey(), CertType: ssh.UserCert, KeyId: "me", ValidPrincipals: []string{user},
		ValidAfter: uint64(end.Add(-24 * time.Hour).Unix()), ValidBefore: uint64(end.Unix())}
	if err := cert.SignCert(rand.Reader, signer(t, ca)); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, ssh.MarshalAuthorizedKey(cert), 0o600); err != nil {
		t.Fatal(err)
	}
	return cert
}

// certHost is a host that knows an authority and no key.
func certHost(t *testing.T, ca ed25519.PrivateKey) (inventory.Host, *hosttest.Server) {
	t.Helper()
	s := hosttest.NewServer(t, hosttest.ServerOptions{UserCA: signer(t, ca).PublicKey(), Authorized: []ssh.PublicKey{}})
	return s.Inventory("h1"), s
}

func TestCertificateBesideTheKeyIsOfferedFirst(t *testing.T) {
	ca, key := newKey(t), newKey(t)
	inv, s := certHost(t, ca)
	dir := t.TempDir()
	inv.SSH.KeyPath = writeKey(t, dir, "id", key, "")
	cert := certify(t, ca, key, inv.SSH.KeyPath+"-cert.pub", "root", time.Now().Add(time.Hour))
	if err := hello(t, open(t, inv, sshhost.Options{})); err != nil {
		t.Fatal(err)
	}
	if got := s.Offered(); len(got) != 1 || got[0] != ssh.FingerprintSHA256(cert) {
		t.Errorf("offered %v, want the certificate alone", got)
	}

	// Encrypted, named by the user's configuration, or held by the agent: the same certificate.
	inv.SSH.KeyPath = writeKey(t, dir, "locked", key, "secret phrase")
	inv.SSH.Certificates = []string{filepath.Join(dir, "id-cert.pub")}
	if err := hello(t, open(t, inv, sshhost.Options{AgentSocket: startAgent(t, newKey(t), key)})); err != nil {
		t.Error(err)
	}
	ring := agent.NewKeyring()
	if err := errors.Join(ring.Add(agent.AddedKey{PrivateKey: key}), ring.Add(agent.AddedKey{PrivateKey: key, Certificate: cert})); err != nil {
		t.Fatal(err)
	}
	inv.SSH.Certificates = nil
	for _, inv.SSH.KeyPath = range []string{"", inv.SSH.KeyPath, filepath.Join(dir, "id-cert.pub")} {
		if err := hello(t, open(t, inv, sshhost.Options{AgentSocket: serveAgent(t, ring)})); err != nil {
			t.Errorf("keyPath %q: %v", inv.SSH.KeyPath, err)
		}
	}
}

func TestBareKeyIsOfferedBehindACertificateThatNobodyKnows(t *testing.T) {
	key := newKey(t)
	s := sixTries(t, key)
	inv := s.Inventory("h1")
	inv.SSH.KeyPath = writeKey(t, t.TempDir(), "id", key, "")
	certify(t, newKey(t), key, inv.SSH.KeyPath+"-cert.pub", "root", time.Now().Add(time.Hour))
	if err := hello(t, open(t, inv, sshhost.Options{})); err != nil {
		t.Error(err)
	}
}

func TestCertificateThatIsOfNoUseIsToldWithItsReason(t *testing.T) {
	ca, key := newKey(t), newKey(t)
	inv, _ := certHost(t, ca)
	inv.SSH.KeyPath = writeKey(t, t.TempDir(), "id", key, "")
	ended := time.Now().Add(-time.Hour)
	for want, c := range map[string]struct {
		user string
		end  time.Time
	}{
		"certificate " + inv.SSH.KeyPath + "-cert.pub expired at " + ended.UTC().Format(time.RFC3339): {"root", ended},
		"-cert.pub is not valid before ":       {"root", ended.Add(48 * time.Hour)},
		"-cert.pub is not valid for user root": {"ops", ended.Add(2 * time.Hour)},
	} {
		certify(t, ca, key, inv.SSH.KeyPath+"-cert.pub", c.user, c.end)
		err := hello(t, open(t, inv, sshhost.Options{}))
		wantUnreachable(t, err, want, "; request a new certificate from your SSH CA")
		if strings.Contains(err.Error(), "authorized_keys") {
			t.Errorf("error %q speaks of authorized_keys", err)
		}
	}
}

// token is an agent with a key in hardware, whose owner takes a while to touch it.
type token struct {
	agent.Agent
	key     ed25519.PrivateKey
	touched time.Duration
}

const tokenKind, application = "sk-ssh-ed25519@openssh.com", "ssh:"

func (k *token) public() []byte {
	return ssh.Marshal(struct {
		Kind        string
		Key         []byte
		Application string
	}{tokenKind, k.key.Public().(ed25519.PublicKey), application})
}

func (k *token) List() ([]*agent.Key, error) {
	return []*agent.Key{{Format: tokenKind, Blob: k.public()}}, nil
}

// Sign makes a signature as OpenSSH's PROTOCOL.u2f describes it.
func (k *token) Sign(_ ssh.PublicKey, data []byte) (*ssh.Signature, error) {
	<-time.After(k.touched)
	about, message := sha256.Sum256([]byte(application)), sha256.Sum256(data)
	state := []byte{1, 0, 0, 0, 7} // touched, and a counter
	return &ssh.Signature{Format: tokenKind, Rest: state,
		Blob: ed25519.Sign(k.key, bytes.Join([][]byte{about[:], state, message[:]}, nil))}, nil
}

func TestTokensKeyIsSignedByTheAgentHoweverLongTheTouchTakes(t *testing.T) {
	k := &token{Agent: agent.NewKeyring(), key: newKey(t), touched: 2500 * time.Millisecond}
	pub, err := ssh.ParsePublicKey(k.public())
	if err != nil {
		t.Fatal(err)
	}
	s := hosttest.NewServer(t, hosttest.ServerOptions{Authorized: []ssh.PublicKey{pub}})
	inv := s.Inventory("h1")
	inv.SSH.KeyPath = filepath.Join(t.TempDir(), "id_ed25519_sk")
	private := pem.EncodeToMemory(&pem.Block{Type: "OPENSSH PRIVATE KEY", Bytes: []byte("of a kind that only the agent knows")})
	if err := errors.Join(os.WriteFile(inv.SSH.KeyPath, private, 0o600), os.WriteFile(inv.SSH.KeyPath+".pub", ssh.MarshalAuthorizedKey(pub), 0o600)); err != nil {
		t.Fatal(err)
	}
	var notices []string
	o := sshhost.Options{AgentSocket: serveAgent(t, k), DialTimeout: time.Second, ConnectTimeout: time.Second,
		Notice: func(host, text string) { notices = append(notices, host+": "+text) }}
	if err := hello(t, open(t, inv, o)); err != nil {
		t.Fatal(err)
	}
	if len(notices) != 1 || !strings.Contains(notices[0], "h1: waiting for a signature with key sk-ssh-ed25519") || !strings.Contains(notices[0], "touch the security key") {
		t.Errorf("notices %q", notices)
	}
	o.LoginTimeout, k.touched = 100*time.Millisecond, time.Hour
	wantUnreachable(t, hello(t, open(t, inv, o)),
		"login as root timed out after ", "; run the command again, then touch your security key or answer the SSH prompt")
	o.LoginTimeout, o.AgentSocket = time.Minute, serveAgent(t, refusingAgent{k})
	wantUnreachable(t, hello(t, open(t, inv, o)),
		"cannot sign the SSH login request", "; unlock your SSH agent or security key and approve the login, or set keyPath to another key")
	o.AgentSocket = ""
	wantUnreachable(t, hello(t, open(t, inv, o)), "is not available (no SSH agent is configured)", "ssh-add")
}

// refusingAgent lists its keys but does not sign.
type refusingAgent struct{ agent.Agent }

func (refusingAgent) Sign(ssh.PublicKey, []byte) (*ssh.Signature, error) {
	return nil, errors.New("refused")
}

// TestAServerMayTakeItsTimeToLogIn: it has answered, so no firewall is in between and the host is up.
func TestAServerMayTakeItsTimeToLogIn(t *testing.T) {
	inv := hosttest.NewServer(t, hosttest.ServerOptions{LoginTime: 700 * time.Millisecond}).Inventory("h1")
	inv.SSH.KeyPath = keyFile(t, "")
	o := sshhost.Options{DialTimeout: 500 * time.Millisecond, ConnectTimeout: 500 * time.Millisecond}
	if err := hello(t, open(t, inv, o)); err != nil {
		t.Error(err)
	}
	o.LoginTimeout = 200 * time.Millisecond
	wantUnreachable(t, hello(t, open(t, inv, o)), "login as root timed out after ",
		"; check the host's DNS servers and PAM modules for delays, or set \"UseDNS no\" in sshd_config")
}

func TestSecondFactorIsAskedOncePerBastion(t *testing.T) {
	bastion := hosttest.NewServer(t, hosttest.ServerOptions{Code: "123456"})
	jump := bastion.Inventory("").SSH
	jump.KeyPath = keyFile(t, "")
	var asked []string
	o := sshhost.Options{DialTimeout: time.Second, ConnectTimeout: time.Second, Answer: func(host, question string) (string, error) {
		asked = append(asked, host+": "+question)
		<-time.After(1200 * time.Millisecond) // people type slowly
		return "123456", nil
	}}
	fleet := sshhost.NewFleet(o)
	t.Cleanup(func() { _ = fleet.Close() })
	for _, name := range []string{"h1", "h2"} {
		inv := hosttest.NewServer(t, hosttest.ServerOptions{}).Inventory(name)
		inv.SSH.KeyPath, inv.SSH.Bastion = jump.KeyPath, &jump
		h := fleet.Open(inv)
		t.Cleanup(func() { _ = h.Close() })
		if err := hello(t, h); err != nil {
			t.Fatal(err)
		}
	}
	if len(asked) != 1 || asked[0] != "bastion 127.0.0.1: Verification code:" {
		t.Errorf("asked %q", asked)
	}

	inv := bastion.Inventory("h3")
	inv.SSH.KeyPath = jump.KeyPath
	wantUnreachable(t, hello(t, open(t, inv, sshhost.Options{})), `the server accepted the key but requires a second factor ("Verification code:"): cannot prompt for input`,
		"; run in a terminal, or use an account that requires only a key")
}
