package cloud

import (
	"context"
	"crypto/rand"
	"io"
	"maps"
	"net"
	"os/exec"
	"strings"
	"testing"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/event"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"

	"golang.org/x/crypto/ssh"
)

// contact is the first one with a machine, or with whoever answers for it.
type contact struct {
	*Provider
	k       known
	inv     inventory.Inventory
	server  *hosttest.Server
	machine ssh.PublicKey // the machine's own host key
	nonce   string
}

// newContact has a server answer for a new worker: the machine itself, or somebody in between with a key of his own.
// answer is what it says when it is asked for proofs; false: there is no such file.
func newContact(t *testing.T, between bool, answer func(c *contact) (string, bool)) *contact {
	t.Helper()
	key, err := hosttest.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	c := &contact{k: awsCluster(t), machine: key.PublicKey(), nonce: rand.Text()}
	options := hosttest.ServerOptions{HostKeys: []ssh.Signer{key}, Exec: func(s hosttest.Session) int {
		s.Begin()
		if !strings.Contains(s.Command, layout.ProofsPath) {
			return 0
		}
		proofs, there := answer(c)
		if !there {
			_, _ = io.WriteString(s.Stderr, "No such file or directory\n") // the client is gone when this fails
			return 1
		}
		_, _ = io.WriteString(s.Stdout, proofs)
		return 0
	}}
	if between {
		options.HostKeys = nil
	}
	c.server = hosttest.NewServer(t, options)
	dial := func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, c.server.Addr().String())
	}
	c.Provider = New(Options{StateDir: t.TempDir(), SSH: sshhost.Options{Dial: dial, Home: t.TempDir()}})
	if _, err := c.ensureKey(c.k.cluster.Spec, false); err != nil {
		t.Fatal(err)
	}
	const name = "aws-default-1"
	login := c.login(c.k.cluster.Spec)
	c.k.cluster.Seen.Machines, c.k.cluster.Seen.Nonces = map[string]string{name: "i-1"}, map[string]string{name: c.nonce}
	c.inv.Hosts = []inventory.Host{{Name: name, Role: inventory.Worker, SSH: inventory.SSH{
		Address: "10.0.4.1", Port: 22, User: "admin", KeyPath: login.KeyPath, KnownHostsPath: login.KnownHostsPath,
	}}}
	return c
}

func (c *contact) begin(t *testing.T) error {
	t.Helper()
	return c.await(t.Context(), c.k, c.inv, event.Discard)
}

// knows says whether a key of the machine is in known_hosts.
func (c *contact) knows(t *testing.T) bool {
	t.Helper()
	keys, err := c.readHostKeys()
	if err != nil {
		t.Fatal(err)
	}
	return keys.has("i-1")
}

func TestAMachineProvesItsHostKey(t *testing.T) {
	asked := 0
	c := newContact(t, false, func(c *contact) (string, bool) {
		asked++ // cloud-init has not come to it yet, the first time
		return layout.HostKeyProof(c.nonce, c.machine) + "\n", asked > 1
	})
	if err := c.begin(t); err != nil || !c.knows(t) {
		t.Fatalf("known: %v, %v", c.knows(t), err)
	}
	if err := c.begin(t); err != nil || asked != 2 {
		t.Errorf("asked for proofs %d times: %v", asked, err)
	}
}

// TestSomebodyInBetweenIsRefused: nothing but the question for proofs goes there, and no key is taken.
func TestSomebodyInBetweenIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		answer func(c *contact) string
		says   string
	}{
		"who has the machine's proofs": {
			func(c *contact) string { return layout.HostKeyProof(c.nonce, c.machine) },
			"clusterctl expected ssh-ed25519 SHA256:",
		},
		"who makes up a proof": {
			func(c *contact) string { return layout.HostKeyProof("", c.server.HostKeys()[0]) },
			"did not prove that it is the machine",
		},
		"who says anything": {func(*contact) string { return "yes\n" }, "did not prove that it is the machine"},
	} {
		t.Run(name, func(t *testing.T) {
			c, says := newContact(t, true, func(contact *contact) (string, bool) { return c.answer(contact), true }), c.says
			err, shown := c.begin(t), "; the server presented "+describe(c.server.HostKeys()[0])+"; "
			if err == nil || !strings.Contains(err.Error(), says) || !strings.Contains(err.Error(), shown) {
				t.Errorf("got %v", err)
			}
			if c.knows(t) || c.server.Execs() != 1 {
				t.Errorf("known: %v, after %d commands", c.knows(t), c.server.Execs())
			}
		})
	}
}

// TestAMachineWithoutASecretIsForAPersonToJudge: one that an older version made, when known_hosts is lost. The advice
// works as it stands.
func TestAMachineWithoutASecretIsForAPersonToJudge(t *testing.T) {
	c := newContact(t, false, func(*contact) (string, bool) { return "", false })
	c.k.cluster.Seen.Nonces = map[string]string{}
	err := c.begin(t)
	if err == nil || !strings.Contains(err.Error(), "older clusterctl") || c.knows(t) {
		t.Fatalf("got %v", err)
	}
	_, advice, _ := strings.Cut(err.Error(), "; if the machine's console shows the fingerprint SHA256:")
	_, command, ok := strings.Cut(advice, ", trust the key: ")
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", command).CombinedOutput(); !ok || err != nil {
		t.Fatalf("%s: %v %s", command, err, out)
	}
	if err := c.begin(t); err != nil || !c.knows(t) {
		t.Errorf("accepted: %v, %v", c.knows(t), err)
	}
}

// TestKeysAreForgottenBeforeAnotherMachineIsMade: in Google's cloud it has the id of the former.
func TestKeysAreForgottenBeforeAnotherMachineIsMade(t *testing.T) {
	p, k := New(Options{StateDir: t.TempDir()}), exampleCluster(t, "gcp")
	const id = "projects/p/zones/z/instances/gcp-cp-"
	lines := []string{"10.0.4.1 ssh-ed25519 AAAA " + id + "1", "10.0.4.2 ssh-ed25519 BBBB " + id + "2"}
	if err := p.writeKnownHosts(lines); err != nil {
		t.Fatal(err)
	}
	k.cluster.Seen.Machines = map[string]string{"gcp-cp-2": id + "2"}
	if err := p.forget(k); err != nil {
		t.Fatal(err)
	}
	if keys, err := p.readHostKeys(); err != nil || keys.has(id+"1") || !keys.has(id+"2") {
		t.Errorf("%q %v", keys.lines, err)
	}
}

// TestNoncesLastAsLongAsTheirMachines: a machine that is made again gets another one, and one that exists without
// gets none, which it could not know of.
func TestNoncesLastAsLongAsTheirMachines(t *testing.T) {
	k := awsCluster(t)
	k.cluster.Seen.Machines = map[string]string{"aws-cp-1": "i-1", "aws-cp-2": "i-2", "aws-bastion": "i-3"}
	// The answer about aws-cp-3 was lost.
	k.cluster.Seen.Nonces = map[string]string{"aws-cp-1": "ONE", "aws-cp-3": "THREE", "aws-bastion": "BASTION"}
	first, second := k.nonces(), k.nonces()
	want := maps.Clone(k.cluster.Seen.Nonces)
	want["aws-cp-2"] = ""
	for name, want := range want {
		if first[name] != want {
			t.Errorf("%s has %q, want %q", name, first[name], want)
		}
	}
	if len(first["aws-default-1"]) < 26 || first["aws-default-1"] == second["aws-default-1"] {
		t.Errorf("new ones are %q and %q", first["aws-default-1"], second["aws-default-1"])
	}
}
