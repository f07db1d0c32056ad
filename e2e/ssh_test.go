//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"
)

// TestSSH takes a cluster on machines that exist already through its life.
func TestSSH(t *testing.T) {
	t.Parallel()
	m := newSite(t)
	before := m.content(t)
	// The machines are new: what an earlier run knew of a cluster on others is worth nothing.
	if err := os.RemoveAll(filepath.Join(shared.work, "e2e-metal")); err != nil {
		t.Fatal(err)
	}
	c := newCluster(t, "e2e-metal", m.spec("e2e-metal", "ops", m.knownHosts), "CLUSTERCTL_SUDO_PASSWORD="+sudoPassword)
	life := []struct {
		name string
		part func(*testing.T, *site, *cluster)
	}{
		{"WrongSudoPasswordStopsBeforeAnythingChanges", wrongSudoPassword},
		{"ChangedHostKeyIsRefused", changedHostKey},
		{"DataOfAnotherEtcdIsNotTouched", foreignEtcd},
		{"UpGoesOnAfterEveryKill", upAfterKills},
		{"UpAgainOverSSHChangesNothing", func(t *testing.T, _ *site, c *cluster) {
			c.cli(t, "up", c.spec, "--yes").exits(t, 0)
			c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0).says(t, "No changes")
			c.well(t)
		}},
		{"LostIdentityComesBack", lostIdentity},
		{"PasswordIsNowhere", passwordIsNowhere},
		{"LostStateIsNotFoundedAnew", lostState},
		{"HostsOfAnotherClusterAreRefused", hostsOfAnother},
	}
	for _, l := range life {
		if !t.Run(l.name, func(t *testing.T) { l.part(t, m, c) }) {
			return
		}
	}
	t.Run("DownLeavesTheMachinesAsTheyWere", func(t *testing.T) {
		c.env = append(c.env, "CLUSTERCTL_CACHE="+t.TempDir()) // another machine, without a bundle
		c.well(t)
		m.run(t, machine2, "rm /var/lib/clusterctl/identity.json", "")
		c.cli(t, "down", c.spec, "--yes").exits(t, 0)
		if d := differences(before, m.content(t)); d != "" {
			t.Errorf("not as before:\n%s", d)
		}
		if _, err := os.Stat(filepath.Dir(c.stateDir())); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("state is left: %v", err)
		}
	})
}

// variant is another spec of the same machines, in a directory of its own. It must never become
// a cluster.
func variant(t *testing.T, name, text string, env ...string) *cluster {
	t.Helper()
	c := &cluster{name: name, spec: filepath.Join(t.TempDir(), "cluster.yaml"), env: env}
	c.write(t, text)
	return c
}

// noState fails the test when a refused command left keys behind.
func (c *cluster) noState(t *testing.T) {
	t.Helper()
	if _, err := os.Stat(filepath.Join(c.stateDir(), "secrets")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a refused command left keys: %v", err)
	}
}

func wrongSudoPassword(t *testing.T, m *site, _ *cluster) {
	before := m.content(t)
	for _, env := range []string{"CLUSTERCTL_SUDO_PASSWORD=wrong", "CLUSTERCTL_SUDO_PASSWORD="} {
		v := variant(t, "e2e-metal", m.spec("e2e-metal", "clerk", m.knownHosts), env)
		v.cli(t, "up", v.spec, "--yes").exits(t, 4).says(t, machine1, machine2, "privilege", "CLUSTERCTL_SUDO_PASSWORD")
		v.noState(t)
	}
	m.unchanged(t, before)
}

func changedHostKey(t *testing.T, m *site, _ *cluster) {
	before := m.content(t)
	shown, _, _, _, err := ssh.ParseAuthorizedKey([]byte(m.run(t, machine1, "cat /etc/ssh/ssh_host_ed25519_key.pub", "")))
	if err != nil {
		t.Fatal(err)
	}
	former, _, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	known, err := ssh.NewPublicKey(former)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "known_hosts")
	text, err := os.ReadFile(m.knownHosts)
	if err != nil {
		t.Fatal(err)
	}
	lines := []string{knownhosts.Line([]string{m.address(machine1)}, known)}
	for line := range strings.Lines(string(text)) {
		if !strings.Contains(line, machine1) {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	content := []byte(strings.Join(lines, "\n") + "\n")
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
	v := variant(t, "e2e-metal", m.spec("e2e-metal", "ops", file), "CLUSTERCTL_SUDO_PASSWORD="+sudoPassword)
	r := v.cli(t, "up", v.spec, "--yes").exits(t, 4).says(t, ssh.FingerprintSHA256(shown), ssh.FingerprintSHA256(known), file+":1")
	if r.took > 25*time.Second {
		t.Errorf("a wrong host key was tried for %v", r.took)
	}
	if after, err := os.ReadFile(file); err != nil || !bytes.Equal(after, content) {
		t.Errorf("known_hosts was changed: %v", err)
	}
	v.noState(t)
	m.unchanged(t, before)
}

func foreignEtcd(t *testing.T, m *site, c *cluster) {
	m.run(t, machine1, "mkdir -p /var/lib/etcd/member/wal /var/lib/etcd/member/snap && echo precious >/var/lib/etcd/member/snap/db", "")
	before := m.content(t)
	c.cli(t, "up", c.spec, "--yes").exits(t, 1).says(t, machine1, "/var/lib/etcd", "the host was not changed")
	m.unchanged(t, before)
	if got := m.run(t, machine1, "cat /var/lib/etcd/member/snap/db", ""); got != "precious" {
		t.Errorf("the other cluster's data is %q", got)
	}
	m.run(t, machine1, "rm -r /var/lib/etcd/member", "")
}

// upAfterKills kills up a few times on the way.
func upAfterKills(t *testing.T, m *site, c *cluster) {
	c.upWithKills(t, 4)
	eventually(t, time.Minute, "both nodes are Ready", func(ctx context.Context) error {
		return c.nodesReady(ctx, c.client(t), machine1, machine2)
	})
	if got := m.run(t, machine1, "find / -xdev -name '.*clusterctl*' -o -xdev -name '*.clusterctl-new' | grep -v ^/proc || true", ""); got != "" {
		t.Errorf("left over of what was cut off: %s", got)
	}
}

// lostIdentity: hosts that lost the file which says whose they are stay the cluster's.
func lostIdentity(t *testing.T, m *site, c *cluster) {
	const identity = "/var/lib/clusterctl/identity.json"
	m.run(t, machine1, "rm "+identity, "")
	m.run(t, machine2, ": >"+identity, "")
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 2).says(t, identity)
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	for _, name := range []string{machine1, machine2} {
		m.run(t, name, "grep "+name+" "+identity, "")
	}
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0).says(t, "No changes")
}

func passwordIsNowhere(t *testing.T, m *site, c *cluster) {
	for _, file := range []string{commandLog(), filepath.Join(c.stateDir(), "journal.jsonl"), filepath.Join(c.stateDir(), "inventory.json")} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(text, []byte(sudoPassword)) {
			t.Errorf("%s holds the sudo password", file)
		}
	}
	for _, name := range []string{machine1, machine2} {
		got := m.run(t, name, "umask 077; cat >/run/canary; { journalctl --boot --no-pager; cat /proc/[0-9]*/cmdline | tr '\\0' '\\n'; } 2>/dev/null | grep -cF -f /run/canary; rm /run/canary", sudoPassword)
		if got != "0" {
			t.Errorf("%s: the sudo password is in %s lines of the journal or of processes' arguments", name, got)
		}
	}
}

// lostState moves the state away: the hosts must not become a new cluster.
func lostState(t *testing.T, m *site, c *cluster) {
	id, _, err := c.state().Identity()
	if err != nil {
		t.Fatal(err)
	}
	away := c.stateDir() + ".away"
	if err := os.Rename(c.stateDir(), away); err != nil {
		t.Fatal(err)
	}
	before := m.content(t)
	c.cli(t, "up", c.spec, "--yes").exits(t, 1).says(t, id.ClusterUID, "state is missing", machine1, machine2)
	c.cli(t, "down", c.spec, "--yes").exits(t, 1).says(t, "restore the cluster state from a copy, and run \"down\" again", machine1, machine2)
	c.noState(t)
	m.unchanged(t, before)
	if err := errors.Join(os.RemoveAll(c.stateDir()), os.Rename(away, c.stateDir())); err != nil {
		t.Fatal(err)
	}
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0)
}

// hostsOfAnother is a fresh spec that names machines of a cluster that runs.
func hostsOfAnother(t *testing.T, m *site, c *cluster) {
	id, _, err := c.state().Identity()
	if err != nil {
		t.Fatal(err)
	}
	before := m.content(t)
	v := variant(t, "e2e-other", m.spec("e2e-other", "ops", m.knownHosts), c.env...)
	v.cli(t, "up", v.spec, "--yes").exits(t, 1).says(t, "belongs to another cluster", c.name, id.ClusterUID, id.EtcdClusterID, machine1, machine2)
	v.noState(t)
	m.unchanged(t, before)
	c.cli(t, "status", c.spec).exits(t, 0)
}
