//go:build soak

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/e2e/harness"
	"clusterctl/phases/storage/state/bucket"
	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
)

// teammate is an operator with a home directory, an SSH key and a clone.
type teammate struct {
	t         *testing.T
	home      string
	publicKey string
	env       []string
}

func newTeammate(t *testing.T, repository string) *teammate {
	m := &teammate{t: t, home: t.TempDir()}
	key := filepath.Join(m.home, ".ssh", "id_ed25519")
	m.env = []string{"HOME=" + m.home, "XDG_CACHE_HOME=", "CLUSTERCTL_CACHE=", "SSH_AUTH_SOCK=", "CLUSTERCTL_AGE_IDENTITY=" + key,
		"AWS_ACCESS_KEY_ID=operator", "AWS_SECRET_ACCESS_KEY=secret", "AWS_EC2_METADATA_DISABLED=true", "REPOSITORY=" + repository}
	m.publicKey = m.shell(`mkdir -m 700 .ssh && ssh-keygen -q -t ed25519 -N '' -C '' -f .ssh/id_ed25519 && cat .ssh/id_ed25519.pub`)
	m.shell(`git config --global user.name test && git config --global user.email test@example.com && git clone --quiet "$REPOSITORY" clusters`)
	return m
}

// shell runs a script in the home directory, and returns its output.
func (m *teammate) shell(script string) string {
	m.t.Helper()
	cmd := exec.CommandContext(m.t.Context(), "sh", "-c", script)
	cmd.Dir, cmd.Env, cmd.Stderr = m.home, append(os.Environ(), m.env...), m.t.Output()
	out, err := cmd.Output()
	if err != nil {
		m.t.Fatalf("%s: %v", script, err)
	}
	return strings.TrimSpace(string(out))
}

func (m *teammate) write(name, text string) {
	m.t.Helper()
	if err := os.WriteFile(filepath.Join(m.home, "clusters", name), []byte(text), 0o600); err != nil {
		m.t.Fatal(err)
	}
}

func (m *teammate) push(spec string) {
	m.write("cluster.yaml", spec)
	m.shell("cd clusters && git add --all && git commit --quiet --message change && git push --quiet origin HEAD")
}

func (m *teammate) pull() { m.shell("cd clusters && git pull --quiet") }

// try runs a command with the spec of the clone.
func (m *teammate) try(command string, args ...string) harness.Result {
	m.t.Helper()
	words := append(strings.Fields(command), filepath.Join(m.home, "clusters", "cluster.yaml"))
	return harness.Command{Args: append(words, args...), Env: m.env}.Run(m.t)
}

// follow runs a command that the page shows, and requires that it succeeds.
func (m *teammate) follow(command string, args ...string) harness.Result {
	m.t.Helper()
	page, err := os.ReadFile("../docs/guides/team.md")
	if err != nil || !strings.Contains(string(page), "clusterctl "+command+" cluster.yaml") {
		m.t.Errorf("the page does not show %q: %v", command, err)
	}
	return m.try(command, args...).Exits(m.t, 0)
}

// asRoot runs a script on hosts, with the login of the rack.
func asRoot(t *testing.T, script string, hosts ...inventory.Host) {
	t.Helper()
	for _, h := range hosts {
		connection := sshhost.New(h, sshhost.Options{})
		_, err := connection.Run(t.Context(), host.Cmd{Args: []string{"sh", "-c", script}})
		if _ = connection.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// The second operator gets nothing from the first one but the repository.
//
//suite:make former-bundle
func TestWorkAsATeam(t *testing.T) {
	const endpoint, previous = "10.89.231.1:18333", harness.FormerVersion // this machine, on the hosts' network
	rack := harness.NewRack(t, "team-rack")
	rack.Layout.Spec.Provider.Local.Subnet = "10.89.231.0/24"
	inv := rack.Machines(t, "team-cp-1")
	plane, worker := inv.ControlPlanes()[0], inv.Workers()[0]
	startSeaweedFS(t, endpoint, "")
	spec := func(version string, recipients ...string) string {
		return fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: team}
spec:
  kubernetes: {version: %s}
  provider: {ssh: {user: root}}
  controlPlane: {hosts: [{name: %s, address: %s}]}
  workers: [{name: default, hosts: [{name: %s, address: %s}]}]
  state:
    ageRecipients: [%s]
    s3: {bucket: backups, prefix: state, region: us-east-1, endpoint: "http://%s"}
  etcd:
    backupBucket: {bucket: backups, prefix: etcd, region: us-east-1, endpoint: "http://%[7]s"}
    backupUpload: {accessKeyID: hosts, secretAccessKeyPath: backup-secret}
`, version, plane.Name, plane.Address, worker.Name, worker.Address, strings.Join(recipients, ", "), endpoint)
	}
	authorize := func(m *teammate) { asRoot(t, "echo '"+m.publicKey+"' >>/root/.ssh/authorized_keys", inv.Hosts...) }

	repository := t.TempDir()
	if err := exec.CommandContext(t.Context(), "git", "init", "--bare", repository).Run(); err != nil {
		t.Fatal(err)
	}
	first := newTeammate(t, repository)
	first.env = append(first.env, "CLUSTERCTL_CACHE="+harness.Paths.Cache)
	first.shell("cp '" + plane.SSH.KnownHostsPath + "' .ssh/known_hosts")
	first.write("backup-secret", "secret\n")
	first.write(".gitignore", "backup-secret\n")
	authorize(first)
	first.push(spec(previous, first.publicKey))
	first.follow("up", "--yes")

	t.Log("join")
	second := newTeammate(t, repository)
	authorize(second)
	second.push(spec(previous, first.publicKey, second.publicKey))
	first.pull()
	first.follow("up", "--yes")
	if found := second.follow("doctor", "-o", "json").Says(t, "missing-secret"); strings.Contains(found.Stdout, "missing-bundle") {
		t.Errorf("the bucket lacks the bundle:\n%s", found.Stdout)
	}

	t.Log("hand over a run")
	first.push(spec(harness.KubernetesVersion, first.publicKey, second.publicKey))
	plan := filepath.Join(first.home, "upgrade.json")
	first.follow("plan", "--out", plan)
	first.follow("upgrade", "--plan", plan, "--pause-after", "apiserver", "--yes")
	first.shell("rm upgrade.json")
	second.pull()
	second.follow("resume", "--yes")
	second.try("plan", "--detailed-exitcode").Exits(t, 0)

	t.Log("leave")
	asRoot(t, "sed -i '\\|"+first.publicKey+"|d' /root/.ssh/authorized_keys", inv.Hosts...)
	second.follow("state trust")
	second.push(spec(harness.KubernetesVersion, second.publicKey))
	second.follow("up", "--yes")
	second.follow("status", "-o", "json").Says(t, `"departure"`)
	second.follow("certs revoke", "--leaked", "state", "--yes")
	second.follow("etcd backups purge", "--yes")
	if status := second.follow("status", "-o", "json"); strings.Contains(status.Stdout, `"departure"`) {
		t.Errorf("after the revocation: %s", status.Stdout)
	}
	first.try("etcd backup").Exits(t, 1).Says(t, "secrets.age")
	asRoot(t, "! grep -F '"+first.publicKey+"' /etc/kubernetes/etcd-offsite.json", plane)

	t.Log("restore")
	second.try("kubectl", "--", "create", "namespace", "after-the-backup").Exits(t, 0)
	second.follow("etcd restore", "--from", "s3://latest", "--yes")
	second.try("kubectl", "--", "get", "namespace", "after-the-backup").Exits(t, 1).Says(t, "NotFound")

	t.Log("repair hosts with binaries from the bucket, and then from another host")
	asRoot(t, "rm "+components.CNIBinDir+"/loopback", inv.Hosts...)
	second.follow("up", "--yes")
	removeBundleCopies(t, endpoint)
	asRoot(t, "rm "+components.CNIBinDir+"/portmap", worker)
	second.follow("up", "--yes")
	asRoot(t, "cd "+components.CNIBinDir+" && test -x loopback && test -x portmap", inv.Hosts...)
	if own := second.shell("find .ssh/known_hosts .cache -name known_hosts -o -name manifest.json 2>/dev/null || true"); own != "" {
		t.Errorf("the second operator has needed %s", own)
	}
}

func removeBundleCopies(t *testing.T, endpoint string) {
	t.Setenv("AWS_ACCESS_KEY_ID", "operator")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	store, err := bucket.Open(t.Context(), bucket.Place{Endpoint: "http://" + endpoint, Region: "us-east-1", Bucket: "backups", Prefix: "etcd"})
	if err != nil {
		t.Fatal(err)
	}
	names, err := store.List("bundles/")
	if err != nil || len(names) == 0 {
		t.Fatalf("the bucket has the artifacts %q: %v", names, err)
	}
	for _, name := range names {
		if err := store.Remove(name); err != nil {
			t.Fatal(err)
		}
	}
}
