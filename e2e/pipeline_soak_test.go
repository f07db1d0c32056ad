//go:build soak

package e2e

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"filippo.io/age"

	"clusterctl/e2e/harness"
)

// repository is a Git repository that was set up from examples/gitops.
type repository struct {
	origin string
	env    []string
}

// job runs a script in a fresh clone. The pipeline gives clusterctl an empty home directory, and so an empty cache.
func (r repository) job(t *testing.T, script string) harness.Result {
	t.Helper()
	prelude := `unset XDG_CACHE_HOME CLUSTERCTL_CACHE; git clone --quiet "$1" "$2"; cd "$2"; `
	return harness.Command{Program: "bash", Args: []string{"-eo", "pipefail", "-c", prelude + script, "job", r.origin, t.TempDir()}, Env: r.env}.Run(t)
}

// merge pushes an edit of the spec.
func (r repository) merge(t *testing.T, sed string) {
	t.Helper()
	r.job(t, "sed -i '"+sed+"' clusters/team.yaml; git commit --quiet --all --message change; git push --quiet").Exits(t, 0)
}

// newRepository follows the setup steps of docs/guides/gitops.md, with an archive of the binary under test.
func newRepository(t *testing.T, spec, knownHosts string, env []string) repository {
	t.Helper()
	dir := t.TempDir()
	r := repository{filepath.Join(dir, "origin.git"), append(env, "GIT_CONFIG_GLOBAL=/dev/null", "GIT_AUTHOR_NAME=jo", "GIT_COMMITTER_NAME=jo", "EMAIL=jo@example.com")}
	harness.Command{Program: "bash", Args: []string{"-ec", `cd "$1"; mkdir bin; cp "$2" bin/clusterctl; tar -c bin | gzip -1 >release.tar.gz
		git init --quiet --bare --initial-branch=main origin.git`, "release", dir, harness.Paths.Program}}.Run(t).Exits(t, 0)
	archive, err := os.ReadFile(filepath.Join(dir, "release.tar.gz"))
	if err != nil {
		t.Fatal(err)
	}
	template, err := filepath.Abs("../examples/gitops")
	if err != nil {
		t.Fatal(err)
	}
	setup := r
	setup.env = append([]string{"TEMPLATE=" + template, "SPEC=" + spec, "KNOWN_HOSTS=" + knownHosts, "URL=file://" + dir + "/release.tar.gz", fmt.Sprintf("SUM=%x", sha256.Sum256(archive))}, r.env...)
	setup.job(t, `cp -r "$TEMPLATE/." .; rm clusters/*.yaml; printf %s "$SPEC" >clusters/team.yaml; cp "$KNOWN_HOSTS" clusters/known_hosts
		sed -i "s|^url=.*|url=$URL|; s|^sha256=.*|sha256=$SUM|" ci/pipeline.sh
		git checkout --quiet -B main; git add .; git commit --quiet --message setup; git push --quiet origin main`).Exits(t, 0)
	return r
}

// TestPipelineManagesACluster runs every job of examples/gitops with the real binary, against SSH hosts and SeaweedFS.
// The state starts in Git and then moves to the bucket.
//
//suite:make former-bundle
func TestPipelineManagesACluster(t *testing.T) {
	const endpoint, plane = "127.0.0.1:18333", "team-cp-1"
	inv := harness.NewRack(t, "pipeline-hosts").Machines(t, plane)
	login := inv.Hosts[0].SSH
	sshKey, err := os.ReadFile(login.KeyPath)
	if err != nil {
		t.Fatal(err)
	}
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	startSeaweedFS(t, endpoint, "")
	bucket := `{bucket: backups, region: us-east-1, endpoint: "http://` + endpoint + `"`
	spec, _ := harness.BundleFromRegistry(t, fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: team}
spec:
  kubernetes:
    version: %s
    apiServerArgs: {event-ttl: 1h}
  provider: {ssh: {user: root, keyPath: ~/.ssh/id_ed25519}}
  controlPlane: {hosts: [{name: %s, address: %s}]}
  state:
    ageRecipients: [%s]
  etcd: {backupBucket: %s}}
`, harness.FormerVersion, plane, inv.ControlPlanes()[0].Address, key.Recipient(), bucket), harness.FormerVersion, harness.KubernetesVersion)
	r := newRepository(t, spec, login.KnownHostsPath, []string{"SSH_PRIVATE_KEY=" + string(sshKey), "CLUSTERCTL_AGE_IDENTITY=" + key.String(),
		"AWS_ACCESS_KEY_ID=operator", "AWS_SECRET_ACCESS_KEY=secret", "GITHUB_ACTIONS=true", "GITHUB_RUN_ID=4711", "GITHUB_SERVER_URL=https://git.example", "GITHUB_REPOSITORY=ops/clusters",
		"CLI=" + harness.Paths.Program, "KEY=" + login.KeyPath})
	// operator runs commands as a person does, with a home directory that has the SSH key.
	const operator = `export HOME=$PWD/.git/home; mkdir -p "$HOME/.ssh"; cp "$KEY" "$HOME/.ssh/id_ed25519"; cp clusters/known_hosts "$HOME/.ssh"; `
	const plan, up = "ci/pipeline.sh plan; cat plan.md", "ci/pipeline.sh up; ci/pipeline.sh save-state"

	r.job(t, "ci/pipeline.sh check").Exits(t, 0)
	r.job(t, plan).Exits(t, 0).Says(t, harness.FormerVersion, plane)
	r.job(t, up).Exits(t, 0)
	r.job(t, "ci/pipeline.sh drift").Exits(t, 0)

	r.merge(t, "s/event-ttl: 1h/event-ttl: 2h/; s/"+harness.FormerVersion+"/"+harness.KubernetesVersion+"/")
	planned := r.job(t, plan).Exits(t, 0).Says(t, "--event-ttl", "2h", harness.FormerVersion, harness.KubernetesVersion)
	if strings.Contains(planned.Stdout, "fork/exec") {
		t.Errorf("the plan tried to run a binary that it did not download:\n%s", planned.Stdout)
	}
	t.Log(planned.Stdout)
	const serials = operator + `"$CLI" certs check clusters/team.yaml -o json | grep -i '"serial"' || true`
	scheduledJobsChangeOnlyCertificates := func() {
		t.Helper()
		const running = operator + `"$CLI" ssh clusters/team.yaml ` + plane + ` --root -- systemctl show --property=ExecStart,InvocationID etcd kube-apiserver kubelet | sed 's/ ; ignore_errors.*//'`
		components, certificates := r.job(t, running).Exits(t, 0).Stdout, r.job(t, serials).Stdout
		r.job(t, "ci/pipeline.sh drift").Exits(t, 2)
		r.job(t, "for job in backup repair rotate save-state; do ci/pipeline.sh $job; done").Exits(t, 0)
		if now := r.job(t, running).Exits(t, 0).Stdout; now != components || r.job(t, serials).Stdout == certificates {
			t.Errorf("want new certificates and the same components; before:\n%s\nnow:\n%s", components, now)
		}
	}
	scheduledJobsChangeOnlyCertificates()
	r.job(t, operator+`"$CLI" upgrade clusters/team.yaml --yes --pause-after apiserver; ci/pipeline.sh save-state`).Exits(t, 0)
	scheduledJobsChangeOnlyCertificates()
	r.job(t, operator+`"$CLI" doctor clusters/team.yaml`).Says(t, "an upgrade is paused after apiserver", "when the paused upgrade may continue: clusterctl upgrade ")
	r.job(t, up).Exits(t, 0)

	r.merge(t, `s|^  state:$|&\n    s3: `+bucket+`, prefix: state}|`)
	r.job(t, operator+`"$CLI" state migrate clusters/team.yaml --yes; git add --all; git commit --quiet --allow-empty --message migrate; git push --quiet`).Exits(t, 0)
	r.job(t, "ci/pipeline.sh backup").Exits(t, 0).Says(t, "s3://backups/")
	before := r.job(t, serials).Exits(t, 0).Stdout
	r.job(t, "ci/pipeline.sh rotate; ci/pipeline.sh save-state").Exits(t, 0)
	if r.job(t, serials).Exits(t, 0).Stdout == before {
		t.Error("the rotation job reissued no certificate")
	}
	r.job(t, "ci/pipeline.sh drift").Exits(t, 0)
	r.job(t, operator+`"$CLI" history clusters/team.yaml; "$CLI" history clusters/team.yaml -o json`).Exits(t, 0).Says(t, "certs rotate", "runs/4711")

	// A service logs a key of the cluster, and a password that clusterctl does not know.
	leak := `m() { printf 'OBJECT_PID=%s\nMESSAGE=%s\n' "$(systemctl show --value -p MainPID kubelet)" "$1" | logger --journald; }
		m "leak one $(sed -n 3p /etc/kubernetes/pki/sa.key)"; m "leak two password=hunter2hunter2"; journalctl --sync; sed -n 3p /etc/kubernetes/pki/sa.key`
	r.env = append(r.env, "LEAK="+leak)
	keyLine := strings.TrimSpace(r.job(t, operator+`"$CLI" ssh clusters/team.yaml `+plane+` --root -- sh -c "$LEAK"`).Exits(t, 0).Stdout)
	archive := r.job(t, operator+`"$CLI" support-bundle clusters/team.yaml >&2; tar -xzOf team-support-*.tar.gz`).Exits(t, 0).Stdout
	for text, want := range map[string]bool{"leak one REDACTED": true, "leak two password=REDACTED": true, keyLine: false, "hunter2": false, key.String(): false} {
		if strings.Contains(archive, text) != want {
			t.Errorf("the support bundle contains %q: %t, want %t", text, !want, want)
		}
	}
}
