//go:build soak

package e2e

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"clusterctl/e2e/harness"
)

// repository is a Git repository with a pipeline that "pipeline init" has written.
type repository struct {
	*harness.Forge
	runner  runner
	dir     string // for the release archive, the runner's files and the file "hold"
	env     []string
	secrets map[string]string
}

// person runs a script in a fresh clone, with the secrets and with the right to push to main.
func (r *repository) person(t *testing.T, script string) harness.Result {
	t.Helper()
	env := append([]string{"HOME=" + t.TempDir()}, r.env...)
	for name, value := range r.secrets {
		env = append(env, name+"="+value)
	}
	const prelude = `git clone --quiet "$1" "$2" 2>/dev/null; cd "$2"; printenv SSH_PRIVATE_KEY | install -D -m 600 /dev/stdin ~/.ssh/id_ed25519; cp "$KNOWN_HOSTS" ~/.ssh/known_hosts
		git pull --quiet --no-rebase --no-edit origin clusterctl-state 2>/dev/null || true; `
	return harness.Command{Program: "bash", Args: []string{"-eo", "pipefail", "-c", prelude + script, "person", r.Dir, t.TempDir()}, Env: env}.Run(t).Exits(t, 0)
}

// job returns the command that runs a job in a fresh clone. It fails with 99 if the job leaves a secret on the runner.
func (r *repository) job(t *testing.T, on trigger) harness.Command {
	t.Helper()
	dir := t.TempDir()
	script := `unset XDG_CACHE_HOME CLUSTERCTL_CACHE; git clone --quiet "$1" "$3/checkout"; cd "$3/checkout"; git remote set-url origin "$2/ops/clusters.git"
		export TMPDIR=$3/tmp; mkdir "$TMPDIR"; code=0; { ` + r.runner.command(t, dir, r.Forge, r.secrets, on) + `; } || code=$?
		if find "$3" -name id_ed25519 -o -name '*.kubeconfig' -o -name '*.db' -o -name upload-key | grep .; then exit 99; fi; exit $code`
	return harness.Command{Program: "bash", Args: []string{"-ec", script, "job", r.Dir, r.URL, dir}, Env: append([]string{"HOME=" + r.dir}, r.env...)}
}

func (r *repository) runs(t *testing.T, code int, on trigger, says ...string) {
	t.Helper()
	r.job(t, on).Run(t).Exits(t, code).Says(t, says...)
}

// merge pushes the result of a script to main.
func (r *repository) merge(t *testing.T, script string) {
	t.Helper()
	r.person(t, "git checkout --quiet origin/main; "+script+"; git commit --quiet --all --message change; git push --quiet origin HEAD:main")
}

// awaitsApproval runs the job of a merge, which must apply nothing. It returns the trigger that approves its plan.
func (r *repository) awaitsApproval(t *testing.T, says ...string) trigger {
	t.Helper()
	result := r.job(t, trigger{job: "push"}).Run(t).Exits(t, 1).Says(t, says...)
	return trigger{job: "up", manual: true, plan: planID(t, result)}
}

func planID(t *testing.T, job harness.Result) string {
	t.Helper()
	match := regexp.MustCompile(`Plan ID: (\w+)`).FindStringSubmatch(job.Stdout)
	if match == nil {
		t.Fatalf("the job has saved no plan:\n%s", job.Stdout)
	}
	return match[1]
}

const pipelineSpec = `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: team}
spec:
  kubernetes: {version: ` + harness.KubernetesVersion + `, kubeletConfig: {maxPods: 50}}
  provider: {ssh: {user: root, keyPath: ~/.ssh/id_ed25519}}
  controlPlane: {hosts: [{name: team-cp-1, address: %s}]}
  addons: {metrics: none, manifests: [{name: settings, path: settings.yaml}]}
  upgradePolicy: {checks: [{name: hold, command: [sh, -c, 'test ! -e $0 || { echo $PPID >$0; false; }', %s/hold]}]}
  host: {ignorePreflight: [offsite-backup]} # The host cannot reach the bucket.
  state:
    ageRecipients: [%s]
  etcd:
    backupBucket: %s}
    backupUpload: {accessKeyID: hosts, secretAccessKeyPath: secrets/upload-key}
`

const pipelineSettings = `{apiVersion: v1, kind: ConfigMap, metadata: {name: settings, namespace: default}, data: {signups: open, timeout: 30s}}`

// TestPipelinesManageACluster runs the generated pipelines under act and gitlab-ci-local, against an SSH host and SeaweedFS.
// The branch main is protected. The state is in Git for GitHub's pipeline, and moves to the bucket for GitLab's.
func TestPipelinesManageACluster(t *testing.T) {
	const endpoint = "127.0.0.1:18333"
	const bucket = `{bucket: backups, region: us-east-1, endpoint: "http://` + endpoint + `"`
	runners, path := installRunners(t)
	plane := harness.NewRack(t, "pipeline-hosts").Machines(t, "team-cp-1").ControlPlanes()[0]
	sshKey, err := os.ReadFile(plane.SSH.KeyPath)
	if err != nil {
		t.Fatal(err)
	}
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	startSeaweedFS(t, endpoint, "")
	r := &repository{Forge: harness.NewForge(t), dir: t.TempDir(), secrets: map[string]string{"SSH_PRIVATE_KEY": string(sshKey), "CLUSTERCTL_AGE_IDENTITY": key.String(),
		"AWS_ACCESS_KEY_ID": "operator", "AWS_SECRET_ACCESS_KEY": "secret", "FILE_SECRETS_UPLOAD_KEY": "secret"}}
	spec, _ := harness.BundleFromRegistry(t, fmt.Sprintf(pipelineSpec, plane.Address, r.dir, key.Recipient(), bucket))
	r.env = []string{"PATH=" + path + ":" + os.Getenv("PATH"), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_AUTHOR_NAME=jo", "GIT_COMMITTER_NAME=jo", "EMAIL=jo@example.com", "TERM=dumb",
		"AWS_EC2_METADATA_DISABLED=true", "GOVULNDB=" + r.dir + "/advisories", "CLI=" + harness.Paths.Program, "KNOWN_HOSTS=" + plane.SSH.KnownHostsPath, "SPEC=" + spec, "DIR=" + r.dir,
		"SETTINGS=" + pipelineSettings}
	const initialize = `"$CLI" pipeline init --url "file://$DIR/release.tar.gz" --sha256 "$(sha256sum <"$DIR/release.tar.gz" | cut -c-64)" `
	const publish, uploadKey = "; git add .; git commit --quiet --message setup; git push --quiet origin HEAD:main", "mkdir -p clusters/secrets; echo secret >clusters/secrets/upload-key; "
	setUp := map[string]string{
		"github": `(cd "$DIR"; mkdir bin advisories; cp "$CLI" bin/clusterctl; tar -c bin | gzip -1 >release.tar.gz
			date -u '+{"id": "GO-0000-0001", "modified": "%FT%TZ", "affected": [{"package": {"ecosystem": "Go", "name": "example.com/unused"}}]}' >advisories/GO-0000-0001.json)
			echo secrets >.gitignore; ` + uploadKey + `printf %s "$SPEC" >clusters/team.yaml; echo "$SETTINGS" >clusters/settings.yaml
			cp "$KNOWN_HOSTS" clusters/known_hosts; ` + initialize + "github --state-in-git" + publish,
		"gitlab": uploadKey + `sed -i 's|^  state:$|&\n    s3: ` + bucket + `, prefix: state}|' clusters/team.yaml; "$CLI" state migrate clusters/team.yaml --yes; ` + initialize + "gitlab" + publish,
	}
	for i, runner := range runners {
		r.runner = runner
		r.person(t, setUp[runner.forge]).Says(t, "FILE_SECRETS_UPLOAD_KEY")
		first := r.job(t, trigger{job: "plan", manual: true}).Run(t).Exits(t, 0).Says(t, "team")
		r.runs(t, 0, trigger{job: "up", manual: true, plan: planID(t, first)})
		r.appliesOnlyTheReviewedChange(t, 50+i)
		r.keepsAHotfixAndAppliesAHarmlessMerge(t, 30+i)
		r.scheduledJobsPass(t)
	}
	r.supportBundleHidesSecrets(t, uploadKey)
}

func (r *repository) appliesOnlyTheReviewedChange(t *testing.T, maxPods int) {
	r.merge(t, fmt.Sprintf("sed -i 's/maxPods: %d/maxPods: %d/' clusters/team.yaml", maxPods, maxPods+1))
	r.runs(t, 0, trigger{job: "check"}, "valid, cluster team", "maxPods", "this preview assumes")
	approved := r.awaitsApproval(t, "maxPods", "this change cannot be applied unattended")
	r.merge(t, "sed -i 's/maxPods: /&1/' clusters/team.yaml")
	r.runs(t, 1, approved, "is not the saved plan")
	r.merge(t, "sed -i 's/maxPods: 1/maxPods: /' clusters/team.yaml")

	const onHost = `mkdir -p clusters/secrets; echo secret >clusters/secrets/upload-key; "$CLI" ssh clusters/team.yaml team-cp-1 --root -- `
	r.person(t, onHost+"mv /etc/crictl.yaml /root")
	r.runs(t, 1, approved, "the run would also do this", "/etc/crictl.yaml")
	r.person(t, onHost+"mv /root/crictl.yaml /etc")

	hold := r.dir + "/hold"
	if err := os.WriteFile(hold, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	running := r.job(t, approved).Start(t)
	harness.Eventually(t, 5*time.Minute, "the rollout waits for its check", func(context.Context) error {
		if pid, _ := os.ReadFile(hold); len(pid) == 0 {
			return os.ErrNotExist
		}
		return nil
	})
	harness.Command{Program: "bash", Args: []string{"-ec", `set -- $(ps -o ppid= -p $(cat "$1")); ` + r.runner.cancel, "cancel", hold}}.Run(t).Exits(t, 0)
	running.Wait(t).Exits(t, 1)
	if err := os.Remove(hold); err != nil {
		t.Fatal(err)
	}
	r.person(t, `"$CLI" history clusters/team.yaml`).Says(t, "interrupted")
	r.runs(t, 1, trigger{job: "drift"}, "maxPods")
	r.runs(t, 0, approved)
}

func (r *repository) keepsAHotfixAndAppliesAHarmlessMerge(t *testing.T, timeout int) {
	const kubectl = `mkdir -p clusters/secrets; echo secret >clusters/secrets/upload-key; "$CLI" kubectl clusters/team.yaml -- `
	setSignups := func(value string) {
		r.person(t, kubectl+`patch configmap settings --patch '{"data": {"signups": "`+value+`"}}'`)
	}
	wantLive := func(signups string, timeout int) {
		t.Helper()
		r.person(t, kubectl+`get configmap settings --output 'jsonpath={.data.signups} {.data.timeout}'`).Says(t, fmt.Sprintf("%s %ds", signups, timeout))
	}

	setSignups("closed")
	r.merge(t, fmt.Sprintf("sed -i 's/timeout: %ds/timeout: %ds/' clusters/settings.yaml", timeout, timeout+1))
	approved := r.awaitsApproval(t, "a cluster may differ from the content that was last applied")
	setSignups("paused")
	r.runs(t, 1, approved, "over a change that was made after the review")
	wantLive("paused", timeout)

	setSignups("open")
	r.runs(t, 0, trigger{job: "push"})
	setSignups("closed")
	r.merge(t, "echo '# comment' >>ci/audit-ignore.yaml")
	r.runs(t, 0, trigger{job: "push"}, "already applied")
	wantLive("closed", timeout+1)
	setSignups("open")
}

func (r *repository) scheduledJobsPass(t *testing.T) {
	const serials = `mkdir -p clusters/secrets; echo secret >clusters/secrets/upload-key; "$CLI" certs check clusters/team.yaml -o json | grep -i '"serial"'`
	before := r.person(t, serials).Stdout
	r.runs(t, 0, trigger{job: "backup"}, "s3://backups/")
	for _, job := range []string{"rotate", "repair", "audit", "drift"} {
		r.runs(t, 0, trigger{job: job})
	}
	if r.person(t, serials).Stdout == before {
		t.Error("the rotation job reissued no certificate")
	}
}

// supportBundleHidesSecrets has a service log a key of the cluster, and a password that clusterctl does not know.
func (r *repository) supportBundleHidesSecrets(t *testing.T, prepare string) {
	r.env = append(r.env, `LEAK=m() { printf 'OBJECT_PID=%s\nMESSAGE=%s\n' "$(systemctl show --value -p MainPID kubelet)" "$1" | logger --journald; }
		m "leak one $(sed -n 3p /etc/kubernetes/pki/sa.key)"; m "leak two password=hunter2hunter2"; journalctl --sync; sed -n 3p /etc/kubernetes/pki/sa.key`)
	keyLine := strings.TrimSpace(r.person(t, prepare+`"$CLI" ssh clusters/team.yaml team-cp-1 --root -- sh -c "$LEAK"`).Stdout)
	archive := r.person(t, prepare+`"$CLI" support-bundle clusters/team.yaml >&2; tar -xzOf team-support-*.tar.gz`).Stdout
	for text, want := range map[string]bool{"leak one REDACTED": true, "leak two password=REDACTED": true, keyLine: false, "hunter2": false, r.secrets["CLUSTERCTL_AGE_IDENTITY"]: false} {
		if strings.Contains(archive, text) != want {
			t.Errorf("the support bundle contains %q: %t, want %t", text, !want, want)
		}
	}
}
