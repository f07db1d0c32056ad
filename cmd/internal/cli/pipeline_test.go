package cli

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"filippo.io/age"

	"clusterctl/e2e/testenv"
	"clusterctl/provision/spec"
)

// pipelineRepository changes to a new repository with one spec, and returns a function that runs "pipeline init".
func pipelineRepository(t *testing.T, text string) func(code int, args string, says ...string) {
	t.Helper()
	testenv.Commands(t, "git")
	t.Chdir(t.TempDir())
	noError(t, exec.CommandContext(t.Context(), "git", "init", "--quiet", "--initial-branch=trunk").Run(), os.Mkdir("clusters", 0o700), os.WriteFile("clusters/dev.yaml", []byte(text), 0o600))
	return func(code int, args string, says ...string) {
		t.Helper()
		got, out, errOut := runCLI(t, append([]string{"pipeline", "init", "--url", "https://example.com/a.tar.gz?$x&y", "--sha256", strings.Repeat("1", 64)}, strings.Fields(args)...)...)
		flat := func(text string) string { return strings.Join(strings.Fields(strings.ReplaceAll(text, ";", "")), " ") }
		for _, want := range says {
			if !strings.Contains(flat(out+errOut), flat(want)) {
				t.Errorf("%s: nothing about %q in\n%s%s", args, want, out, errOut)
			}
		}
		if got != code {
			t.Fatalf("%s: exit code %d, want %d\n%s%s", args, got, code, out, errOut)
		}
	}
}

func stateAndBackups(t *testing.T) string {
	t.Helper()
	key, err := age.GenerateX25519Identity()
	noError(t, err)
	return "  state: {ageRecipients: [" + key.Recipient().String() + "]}\n  etcd: {backupBucket: {bucket: backups}}\n"
}

func TestPipelineInitWritesTheSecretsOfTheSpecs(t *testing.T) {
	initialize := pipelineRepository(t, `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  provider: {ssh: {user: ops, sudoPassword: true}}
  controlPlane: {hosts: [{name: cp, address: 192.0.2.1}]}
  registries:
  - {name: a.example, servers: [{url: "https://a.example", credentials: {username: a, passwordPath: "secrets/it's $a"}}]}
  - {name: b.example, servers: [{url: "https://b.example", credentials: {username: b, passwordVariable: MIRROR_PASSWORD}}]}
  - {name: c.example, servers: [{url: "https://c.example", credentials: {username: c, passwordVariable: GITHUB_TOKEN}}]}
`+stateAndBackups(t))
	initialize(exitUsage, "jenkins", "must be github or gitlab")
	initialize(exitUsage, "github --sha256 1", "64 hexadecimal digits")
	initialize(exitUsage, "github", "clusters/dev.yaml: the state is not in a bucket; set spec.state.s3, or add --state-in-git")
	initialize(0, "github --state-in-git", "FILE_SECRETS_IT_S_A the content of clusters/secrets/it's $a", "MIRROR_PASSWORD", "CLUSTERCTL_SUDO_PASSWORD",
		"save their SSH host keys as clusters/known_hosts", "SPEC_GITHUB_TOKEN the value for", "push a bundle to a registry, and set spec.bundle",
		"add it to .gitignore before you commit", "replace main with your default branch in the workflow")
	workflow, err := os.ReadFile(".github/workflows/clusters.yaml")
	if noError(t, err); !strings.Contains(string(workflow), "          MIRROR_PASSWORD: ${{ secrets.MIRROR_PASSWORD }}\n") ||
		!strings.Contains(string(workflow), " GITHUB_TOKEN: ${{ secrets.SPEC_GITHUB_TOKEN }}\n") || strings.Contains(string(workflow), "REGISTRY_CONFIG") {
		t.Errorf("the workflow is\n%s", workflow)
	}
	out, err := exec.CommandContext(t.Context(), "bash", "-ec", `test -x ci/pipeline.sh; eval "$(sed '/^)/q' ci/pipeline.sh)"; printf '%s\n' "$url" "${secret_files[@]}"`).CombinedOutput()
	if want := "https://example.com/a.tar.gz?$x&y\nSSH_PRIVATE_KEY ~/.ssh/id_ed25519\nFILE_SECRETS_IT_S_A clusters/secrets/it's $a\n"; err != nil || string(out) != want {
		t.Errorf("the script's settings are\n%s\nerror %v", out, err)
	}

	noError(t, os.WriteFile("ci/audit-ignore.yaml", []byte("mine"), 0o600))
	initialize(0, "github --state-in-git", "Kept ci/pipeline.sh Kept ci/audit-ignore.yaml")
	noError(t, os.Remove("ci/pipeline.sh"), os.Mkdir("clusters/secrets", 0o700), os.WriteFile("clusters/secrets/it's $a", []byte("x"), 0o600), exec.CommandContext(t.Context(), "git", "add", ".").Run())
	noError(t, os.Remove(".github/workflows/clusters.yaml"))
	initialize(0, "github --state-in-git", "if it is secret, remove it from Git and replace the secret")
	initialize(exitUsage, "gitlab --state-in-git --url file:///other", "ci/pipeline.sh already exists, so no file was written; move that file away, run the command again, and compare the two")
	if _, err := os.Stat(".gitlab-ci.yml"); err == nil {
		t.Error("the refused command has written a file")
	}
	t.Chdir("clusters")
	initialize(exitUsage, "gitlab", "run this command in the root of a Git repository that has its specs in clusters/")
}

func TestPipelineInitCoversTheClouds(t *testing.T) {
	for provider, secret := range map[string]string{"aws": "AWS_SECRET_ACCESS_KEY", "gcp": "GOOGLE_CREDENTIALS_JSON", "vsphere": "VSPHERE_PASSWORD"} {
		t.Run(provider, func(t *testing.T) {
			text := string(spec.Example(provider))
			const registry = "  registries: [{name: a.example, servers: [{url: 'https://a.example', credentials: {username: a, passwordVariable: PUSH_TOKEN}}]}]\n"
			pipelineRepository(t, text+registry)(exitUsage, "gitlab", "the jobs' etcd snapshots have no bucket; set spec.etcd.backupBucket",
				"names PUSH_TOKEN, which the pipeline uses itself; choose another variable",
				"create a key with age-keygen, and list its public key in spec.state.ageRecipients",
				"set the provider's backend to a bucket or a Pulumi service", "set the provider's keyPath to ~/.ssh/id_ed25519")
			text = strings.Replace(text, "\n    "+provider+":\n", "\n    "+provider+":\n      backend: https://pulumi.example\n      keyPath: ~/.ssh/id_ed25519\n", 1)
			pipelineRepository(t, text+stateAndBackups(t))(0, "gitlab --state-in-git", secret, "PULUMI_ACCESS_TOKEN", "PULUMI_CONFIG_PASSPHRASE", "SSH_PRIVATE_KEY", "PUSH_TOKEN",
				"3. Install the Pulumi CLI, version 3.174.0 or later")
		})
	}
	pipelineRepository(t, string(spec.Example("local")))(exitUsage, "github", "a pipeline cannot manage a local cluster")
}
