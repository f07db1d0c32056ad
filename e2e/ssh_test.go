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

	"clusterctl/e2e/harness"
)

// TestSSH takes a cluster on machines that exist already through its life.
func TestSSH(t *testing.T) {
	m := harness.NewSite(t)
	before := m.Content(t)
	// The machines are new: what an earlier run knew of a cluster on others is worth nothing.
	if err := os.RemoveAll(filepath.Join(harness.Paths.Work, "e2e-metal")); err != nil {
		t.Fatal(err)
	}
	c := harness.NewCluster(t, "e2e-metal", m.Spec("e2e-metal", "ops", m.KnownHosts), "CLUSTERCTL_SUDO_PASSWORD="+harness.SudoPassword)
	c.Run(t, []harness.Scenario{
		{Name: "WrongSudoPasswordStopsBeforeAnythingChanges", Run: harness.With(m, wrongSudoPassword)},
		{Name: "ChangedHostKeyIsRefused", Run: harness.With(m, changedHostKey)},
		{Name: "DataOfAnotherEtcdIsNotTouched", Run: harness.With(m, foreignEtcd)},
		{Name: "UpGoesOnAfterEveryKill", Run: harness.With(m, upAfterKills)},
		{Name: "UpAgainOverSSHChangesNothing", Needs: "UpGoesOnAfterEveryKill", Run: func(t *testing.T, c *harness.Cluster) {
			c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
			c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0).Says(t, "No changes")
			c.AwaitNoProblems(t)
		}},
		{Name: "LostIdentityComesBack", Needs: "UpGoesOnAfterEveryKill", Run: harness.With(m, lostIdentity)},
		{Name: "PasswordIsNowhere", Needs: "UpGoesOnAfterEveryKill", Run: harness.With(m, passwordIsNowhere)},
		{Name: "LostStateIsNotFoundedAnew", Needs: "UpGoesOnAfterEveryKill", Run: harness.With(m, lostState)},
		{Name: "HostsOfAnotherClusterAreRefused", Needs: "UpGoesOnAfterEveryKill", Run: harness.With(m, hostsOfAnother)},
		{Name: "DownLeavesTheMachinesAsTheyWere", Needs: "UpGoesOnAfterEveryKill", Run: func(t *testing.T, c *harness.Cluster) {
			c.Env = append(c.Env, "CLUSTERCTL_CACHE="+t.TempDir()) // another machine, without a bundle
			c.AwaitNoProblems(t)
			m.Run(t, harness.SiteWorker, "rm /var/lib/clusterctl/identity.json", "")
			c.CLI(t, "down", c.Spec, "--yes").Exits(t, 0)
			if d := harness.Differences(before, m.Content(t)); d != "" {
				t.Errorf("not as before:\n%s", d)
			}
			if _, err := os.Stat(filepath.Dir(c.StateDir())); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("state is left: %v", err)
			}
		}},
	})
}

// noState fails the test when a refused command left keys behind.
func noState(t *testing.T, c *harness.Cluster) {
	t.Helper()
	if _, err := os.Stat(filepath.Join(c.StateDir(), "secrets")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a refused command left keys: %v", err)
	}
}

func wrongSudoPassword(t *testing.T, m *harness.Site, _ *harness.Cluster) {
	before := m.Content(t)
	for _, env := range []string{"CLUSTERCTL_SUDO_PASSWORD=wrong", "CLUSTERCTL_SUDO_PASSWORD="} {
		v := harness.UnmanagedCluster(t, "e2e-metal", m.Spec("e2e-metal", "clerk", m.KnownHosts), env)
		v.CLI(t, "up", v.Spec, "--yes").Exits(t, 4).Says(t, harness.SitePlane, harness.SiteWorker, "privilege", "CLUSTERCTL_SUDO_PASSWORD")
		noState(t, v)
	}
	m.VerifyUnchanged(t, before)
}

func changedHostKey(t *testing.T, m *harness.Site, _ *harness.Cluster) {
	before := m.Content(t)
	shown, _, _, _, err := ssh.ParseAuthorizedKey([]byte(m.Run(t, harness.SitePlane, "cat /etc/ssh/ssh_host_ed25519_key.pub", "")))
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
	text, err := os.ReadFile(m.KnownHosts)
	if err != nil {
		t.Fatal(err)
	}
	lines := []string{knownhosts.Line([]string{m.Address(harness.SitePlane)}, known)}
	for line := range strings.Lines(string(text)) {
		if !strings.Contains(line, harness.SitePlane) {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	content := []byte(strings.Join(lines, "\n") + "\n")
	if err := os.WriteFile(file, content, 0o600); err != nil {
		t.Fatal(err)
	}
	v := harness.UnmanagedCluster(t, "e2e-metal", m.Spec("e2e-metal", "ops", file), "CLUSTERCTL_SUDO_PASSWORD="+harness.SudoPassword)
	r := v.CLI(t, "up", v.Spec, "--yes").Exits(t, 4).Says(t, ssh.FingerprintSHA256(shown), ssh.FingerprintSHA256(known), file+":1")
	if r.Took > 25*time.Second {
		t.Errorf("a wrong host key was tried for %v", r.Took)
	}
	if after, err := os.ReadFile(file); err != nil || !bytes.Equal(after, content) {
		t.Errorf("known_hosts was changed: %v", err)
	}
	noState(t, v)
	m.VerifyUnchanged(t, before)
}

func foreignEtcd(t *testing.T, m *harness.Site, c *harness.Cluster) {
	m.Run(t, harness.SitePlane, "mkdir -p /var/lib/etcd/member/wal /var/lib/etcd/member/snap && echo precious >/var/lib/etcd/member/snap/db", "")
	before := m.Content(t)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, harness.SitePlane, "/var/lib/etcd", "the host was not changed")
	m.VerifyUnchanged(t, before)
	if got := m.Run(t, harness.SitePlane, "cat /var/lib/etcd/member/snap/db", ""); got != "precious" {
		t.Errorf("the other cluster's data is %q", got)
	}
	m.Run(t, harness.SitePlane, "rm -r /var/lib/etcd/member", "")
}

// upAfterKills kills up a few times on the way.
func upAfterKills(t *testing.T, m *harness.Site, c *harness.Cluster) {
	c.UpWithKills(t, 4)
	harness.Eventually(t, time.Minute, "both nodes are Ready", func(ctx context.Context) error {
		return c.NodesReady(ctx, c.Client(t), harness.SitePlane, harness.SiteWorker)
	})
	if got := m.Run(t, harness.SitePlane, "find / -xdev -name '.*clusterctl*' -o -xdev -name '*.clusterctl-new' | grep -v ^/proc || true", ""); got != "" {
		t.Errorf("left over of what was cut off: %s", got)
	}
}

// lostIdentity: hosts that lost the file which says whose they are stay the cluster's.
func lostIdentity(t *testing.T, m *harness.Site, c *harness.Cluster) {
	const identity = "/var/lib/clusterctl/identity.json"
	m.Run(t, harness.SitePlane, "rm "+identity, "")
	m.Run(t, harness.SiteWorker, ": >"+identity, "")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 2).Says(t, identity)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	for _, name := range []string{harness.SitePlane, harness.SiteWorker} {
		m.Run(t, name, "grep "+name+" "+identity, "")
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0).Says(t, "No changes")
}

func passwordIsNowhere(t *testing.T, m *harness.Site, c *harness.Cluster) {
	for _, file := range []string{harness.CommandLog(), filepath.Join(c.StateDir(), "journal.jsonl"), filepath.Join(c.StateDir(), "inventory.json")} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if bytes.Contains(text, []byte(harness.SudoPassword)) {
			t.Errorf("%s holds the sudo password", file)
		}
	}
	for _, name := range []string{harness.SitePlane, harness.SiteWorker} {
		got := m.Run(t, name, "umask 077; cat >/run/canary; { journalctl --boot --no-pager; cat /proc/[0-9]*/cmdline | tr '\\0' '\\n'; } 2>/dev/null | grep -cF -f /run/canary; rm /run/canary", harness.SudoPassword)
		if got != "0" {
			t.Errorf("%s: the sudo password is in %s lines of the journal or of processes' arguments", name, got)
		}
	}
}

// lostState moves the state away: the hosts must not become a new cluster.
func lostState(t *testing.T, m *harness.Site, c *harness.Cluster) {
	id, _, err := c.State().Identity()
	if err != nil {
		t.Fatal(err)
	}
	away := c.StateDir() + ".away"
	if err := os.Rename(c.StateDir(), away); err != nil {
		t.Fatal(err)
	}
	before := m.SettledContent(t)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 1).Says(t, id.ClusterUID, "state is missing", harness.SitePlane, harness.SiteWorker)
	c.CLI(t, "down", c.Spec, "--yes").Exits(t, 1).Says(t, "restore the cluster state from a copy, and run \"down\" again", harness.SitePlane, harness.SiteWorker)
	noState(t, c)
	m.VerifyUnchanged(t, before)
	if err := errors.Join(os.RemoveAll(c.StateDir()), os.Rename(away, c.StateDir())); err != nil {
		t.Fatal(err)
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

// hostsOfAnother is a fresh spec that names machines of a cluster that runs.
func hostsOfAnother(t *testing.T, m *harness.Site, c *harness.Cluster) {
	id, _, err := c.State().Identity()
	if err != nil {
		t.Fatal(err)
	}
	before := m.SettledContent(t)
	v := harness.UnmanagedCluster(t, "e2e-other", m.Spec("e2e-other", "ops", m.KnownHosts), c.Env...)
	v.CLI(t, "up", v.Spec, "--yes").Exits(t, 1).Says(t, "belongs to another cluster", c.Name, id.ClusterUID, id.EtcdClusterID, harness.SitePlane, harness.SiteWorker)
	noState(t, v)
	m.VerifyUnchanged(t, before)
	c.CLI(t, "status", c.Spec).Exits(t, 0)
}
