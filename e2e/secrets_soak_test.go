//go:build soak

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/e2e/harness"
	"clusterctl/provision/spec"
)

// In the texts of this test, <<PATH>> stands for a new canary that belongs to the marked field at that path.
var (
	canaryPlace = regexp.MustCompile(`<<([\w.]*)>>`)
	anyCanary   = regexp.MustCompile(`Zq7xK\d+mW9`)
)

// notOnLocalClusters are the marked fields that need SSH hosts, a cloud, another CNI, a bucket, an external etcd or external CAs.
// TestRedactionCoversEveryMarkedField covers them.
var notOnLocalClusters = regexp.MustCompile(`^((controlPlane|workers|etcd)\.hosts|provider|network\.chart|addons\.cloudStorage|etcd\.(external|backupUpload)|pki)\.`)

const canaryBase = `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-secrets}
spec:
  provider: {local: {}}
  state: {ageRecipients: [RECIPIENT]}
  upgradePolicy:
    checks:
      - {name: script, timeout: 3s, command: [sh, -xc, 'echo $0 "$API_TOKEN" http://svc:$UNKNOWN@127.0.0.1; false', <<upgradePolicy.checks.command>>]}
      - {name: nodes, objects: {apiVersion: v1, kind: Node}, expression: 'object.metadata.name != "<<upgradePolicy.checks.expression>>"'}
    hooks:
      beforeDrain: {command: [sh, -xc, 'echo $0 "Authorization: Bearer $UNKNOWN"; false', <<upgradePolicy.hooks.beforeDrain.command>>]}
      afterUncordon: {command: [echo, <<upgradePolicy.hooks.afterUncordon.command>>]}
`

const canaryHosts = `  kubernetes: {version: VERSION}
  controlPlane: {replicas: 1, schedulable: true}
  workers: [{name: a, replicas: 1}]
`

const canarySettings = `  kubernetes:
    version: VERSION
    apiServerArgs: {vmodule: <<kubernetes.apiServerArgs>>=1}
    controllerManagerArgs: {vmodule: <<kubernetes.controllerManagerArgs>>=1}
    schedulerArgs: {vmodule: <<kubernetes.schedulerArgs>>=1}
    kubeletArgs: {vmodule: <<kubernetes.kubeletArgs>>=1}
    kubeProxyArgs: {vmodule: <<kubernetes.kubeProxyArgs>>=1}
    kubeletConfig: {kubeletCgroups: /<<kubernetes.kubeletConfig>>}
    auditWebhook: {configPath: audit.conf}
  etcd: {args: {host-whitelist: <<etcd.args>>}}
  authentication: {webhook: {configPath: authn.conf}}
  authorization: {webhooks: [{name: a, configPath: authz.conf}]}
  registries:
    - {name: a.test, servers: [{url: "https://127.0.0.1:1", credentials: {username: jo, passwordVariable: MIRROR}}]}
    - {name: b.test, servers: [{url: "https://127.0.0.1:2", credentials: {username: jo, passwordPath: password}}]}
  addons:
    charts: [{name: a, chart: ./chart, values: {one: <<addons.charts.values>>}, valuesFiles: [values.yaml], secretValues: {three: CHART}}]
  host: HOST
  controlPlane:
    replicas: 1
    schedulable: true
    kubeletConfig: {kubeletCgroups: /<<controlPlane.kubeletConfig>>}
    host: CONTROLPLANE
  workers:
    - name: a
      replicas: 1
      kubeletConfig: {kubeletCgroups: /<<workers.kubeletConfig>>}
      host: WORKERS
`

// canaries replaces the places in texts, and records which fields they cover.
type canaries struct {
	t       *testing.T
	dir     string
	covered sets.Set[string]
	count   int
}

func (c *canaries) fill(text string) string {
	return canaryPlace.ReplaceAllStringFunc(text, func(place string) string {
		c.covered.Insert(strings.Trim(place, "<>"))
		c.count++
		return fmt.Sprintf("Zq7xK%03dmW9", c.count)
	})
}

func (c *canaries) file(name, text string) string {
	path := filepath.Join(c.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		c.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(c.fill(text)), 0o600); err != nil {
		c.t.Fatal(err)
	}
	return name
}

// hostLayer returns host settings with every kind of entry, once inline and once from a file. The units print their files
// and fail. No entry is marked as secret, because clusterctl would then withhold the units' logs.
func (c *canaries) hostLayer(path, id string) string {
	both := func(list, names, text string) (inline, source string) {
		at := path + "." + list
		inline = fmt.Sprintf(names+", content: %q", id+"1", fmt.Sprintf(text, "<<"+at+".content>>"))
		return inline, fmt.Sprintf(names+", source: %s", id+"2", c.file(id+"-"+list, fmt.Sprintf(text, "<<"+at+".source>>")))
	}
	list := func(inline, source string) string { return "[{" + inline + "}, {" + source + "}]" }
	unit, sourcedUnit := both("units", "name: canary-%s",
		"[Service]\nType=oneshot\nRemainAfterExit=yes\nEnvironment=A=%s\nExecStart=/bin/sh -c 'cat /etc/canary-*; env | grep ^[AB]=; sleep 1; false'\n")
	return fmt.Sprintf("{sysctls: {kernel.domainname: <<%s.sysctls>>}, files: %s, units: %s, staticPods: %s, containerdDropIns: %s}", path,
		list(both("files", `mode: "0600", path: /etc/canary-%s`, "db:5432:*:app:%s\n")),
		list(unit+", dropIns: "+list(both("units.dropIns", "name: %s", "[Service]\nEnvironment=B=%s\n")), sourcedUnit),
		list(both("staticPods", "name: %s", "apiVersion: v1\nkind: Pod\nmetadata: {name: a}\nspec: {containers: [{name: a, image: a, args: [-p%s]}]}\n")),
		list(both("containerdDropIns", "name: %s", "version = 3\n# %s\n")))
}

func (c *canaries) settings() string {
	for name, path := range map[string]string{"audit": "kubernetes.auditWebhook", "authn": "authentication.webhook", "authz": "authorization.webhooks"} {
		c.file(name+".conf", `apiVersion: v1
kind: Config
current-context: a
clusters: [{name: a, cluster: {server: "https://127.0.0.1:1"}}]
contexts: [{name: a, context: {cluster: a, user: a}}]
users: [{name: a, user: {token: <<`+path+`.configPath>>}}]
`)
	}
	c.file("password", "<<registries.servers.credentials.passwordPath>>")
	c.file("values.yaml", "two: <<addons.charts.valuesFiles>>\n")
	c.file("chart/Chart.yaml", "apiVersion: v2\nname: a\nversion: 1.0.0\n")
	c.file("chart/templates/a.yaml", `{{ if .Values.fail }}{{ fail (printf "%s %s" .Values.one .Values.two) }}{{ end }}
apiVersion: v1
kind: ConfigMap
metadata: {name: a}
data: {{ toJson .Values }}
`)
	c.covered.Insert("addons.charts.credentials.passwordVariable", "addons.charts.credentials.passwordPath") // the type of the registries' field
	return c.fill(strings.NewReplacer("HOST", c.hostLayer("host", "h"), "CONTROLPLANE", c.hostLayer("controlPlane.host", "c"), "WORKERS", c.hostLayer("workers.host", "w")).Replace(canarySettings))
}

// TestSecretsReachNoOutput lets a check, a hook, systemd, Helm and a unit fail and quote the spec's canaries.
func TestSecretsReachNoOutput(t *testing.T) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	can := &canaries{t: t, dir: filepath.Join(harness.Paths.Work, "e2e-secrets"), covered: sets.New[string]()}
	base := can.fill(strings.Replace(canaryBase, "RECIPIENT", key.Recipient().String(), 1))
	withVersion := func(text string) string { return base + strings.Replace(text, "VERSION", harness.KubernetesVersion, 1) }
	identity, err := keepIdentity(filepath.Join(harness.Paths.Work, "e2e-secrets.age"), key)
	if err != nil {
		t.Fatal(err)
	}
	c := harness.NewCluster(t, "e2e-secrets", withVersion(canaryHosts), "CLUSTERCTL_AGE_IDENTITY="+identity, can.fill("API_TOKEN=<<>>"), can.fill("UNKNOWN=<<>>"),
		can.fill("MIRROR=<<registries.servers.credentials.passwordVariable>>"), can.fill("CHART=<<addons.charts.secretValues>>"))
	search := func(r harness.Result) harness.Result {
		t.Helper()
		for line := range strings.Lines(r.Stdout + r.Stderr) {
			if anyCanary.MatchString(line) {
				t.Errorf("a secret is shown: %s", line)
			}
		}
		return r
	}
	run := func(code int, args ...string) harness.Result {
		t.Helper()
		return search(c.CLI(t, slices.Concat(args[:1], []string{c.Spec}, args[1:], []string{"--log-level=debug"})...)).Exits(t, code)
	}
	plans := func(code int, says ...string) {
		t.Helper()
		for _, format := range []string{"text", "json", "markdown"} {
			run(code, "plan", "--full", "--output", format).Says(t, says...)
		}
	}

	full := withVersion(can.settings())
	for path := range spec.SensitiveFields() {
		if path = strings.TrimPrefix(path, ".spec."); !can.covered.Has(path) && !notOnLocalClusters.MatchString(path) {
			t.Errorf("the marked field %s has no canary", path)
		}
	}
	search(c.CLI(t, "spec", "validate", filepath.Join(can.dir, can.file("full.yaml", full)))).Exits(t, 0)

	run(0, "up", "--yes")
	run(1, "reboot", "e2e-secrets-a-1", "--yes").Says(t, "its output was", "REDACTED")
	run(1, "reboot", "e2e-secrets-a-1", "--yes", "--skip-check", "script").Says(t, "beforeDrain", "Bearer REDACTED")

	c.Write(t, strings.Replace(full, "Environment=B=", "Environment=B=http://svc:%40", 1))
	plans(1, "systemd rejects")
	c.Write(t, strings.Replace(full, "values: {one:", "values: {fail: true, one:", 1))
	search(c.CLI(t, "plan", c.Spec, "--output", "markdown")).Says(t, "execution error")
	c.Write(t, full)
	plans(0, "canary-h1", "(hidden)")
	run(1, "up", "--yes", "--skip-check", "script").Says(t, "canary-", "A=REDACTED")

	run(0, "history")
	run(0, "history", "latest").Says(t, "REDACTED")
	out := t.TempDir()
	run(0, "support-bundle", "--file", filepath.Join(out, "bundle.tar.gz"))
	pipeline, err := filepath.Abs("../examples/gitops/ci/pipeline.sh")
	if err != nil {
		t.Fatal(err)
	}
	search(harness.Command{Program: "bash", Args: []string{"-eo", "pipefail", "-c", `cd "$1"
tar --extract --to-stdout --file bundle.tar.gz
git init --quiet --bare --initial-branch main origin.git
git clone --quiet origin.git work
cd work
git -c user.name=x -c user.email=x@example.com commit --quiet --allow-empty --message start
git push --quiet origin HEAD
cp -a "$2" clusters
"$3" save-state
git -C ../origin.git log --all --patch --text`, "search", out, can.dir, pipeline}}.Run(t)).Exits(t, 0).Says(t, "journal.jsonl", "(not stored)", "apiServerArgs")
}

// keepIdentity appends a key to a file, so that a later run can also open the state of one that was killed.
func keepIdentity(path string, key *age.X25519Identity) (string, error) {
	earlier, _ := os.ReadFile(path)
	return path, os.WriteFile(path, fmt.Appendf(earlier, "%s\n", key), 0o600)
}
