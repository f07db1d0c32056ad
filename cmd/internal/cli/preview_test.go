package cli

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/phasetest"
)

// newPreview has the revisions main/ and clusters/ of some files, and neither a state, a bundle nor a host.
func newPreview(t *testing.T, files map[string]string) *request {
	t.Helper()
	r := &request{T: t, spec: files["dev.yaml"], marker: filepath.Join(t.TempDir(), "marker")}
	t.Setenv("CLUSTERCTL_CACHE", t.TempDir())
	t.Chdir(t.TempDir())
	for name, text := range files {
		text = strings.ReplaceAll(text, "MARKER", r.marker)
		r.write("main/"+name, text)
		r.write("clusters/"+name, text)
	}
	return r
}

func TestPreviewOfAnUnchangedExampleIsEmpty(t *testing.T) {
	paths, err := filepath.Glob(repositoryRoot + "/examples/*.yaml")
	noError(t, err)
	t.Setenv("CLUSTERCTL_CACHE", t.TempDir())
	for _, path := range append(paths, gitopsExample+"clusters") {
		if code, out, errOut := runCLI(t, "plan", path, "--base", path, "--detailed-exitcode"); code != exitDone {
			t.Errorf("%s: exit code %d:\n%s%s", path, code, out, errOut)
		}
	}
}

func TestPreviewNeedsNoSecretAndRunsNoProgram(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) { t.Errorf("the preview requested %s", q.URL) }))
	defer server.Close()
	r := newPreview(t, map[string]string{
		"dev.yaml": `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4, kubeletConfig: {maxPods: 50}}
  provider: {ssh: {proxyCommand: [touch, MARKER]}}
  controlPlane: {hosts: [{name: cp-1, address: 192.0.2.1}]}
  workers: [{name: a, hosts: [{name: w-1, address: w-1.invalid}]}]
  state: {s3: {bucket: states, endpoint: "` + server.URL + `"}, unencrypted: true}
  pki: {authorities: {cluster: {certPath: ca.crt, signCommand: [touch, MARKER]}}}
  authentication: {webhook: {configPath: secrets/webhook}}
  host: {files: [{path: /etc/license, source: secrets/license, secret: true}, {path: /etc/motd, content: hello, validate: "touch MARKER %s"}]}
  addons:
    manifests: [{name: settings, path: settings.yaml}]
    charts:
    - {name: shop, chart: ./shop, secretValues: {password: SHOP}, values: {size: 1}}
    - {name: private, chart: "` + server.URL + `/a-1.0.0.tgz", credentials: {username: ci, passwordVariable: CHARTS}}
`,
		"settings.yaml":         "{apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {color: red}}",
		"shop/Chart.yaml":       "{apiVersion: v2, name: shop, version: 1.0.0}",
		"shop/templates/a.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: shop}, stringData: {a: {{ .Values.password }}, b: x{{ randAlphaNum 8 }}}}",
	})
	r.write("clusters/secrets/license", "swordfish")
	const preview = "plan clusters --base main --full --detailed-exitcode"
	r.expect(preview, exitDone, "it cannot know drift, workloads")
	for edit, says := range map[string]string{
		"sed -i s/50/60/ dev.yaml":                 "maxPods: 50 -> 60",
		"sed -i s/hello/bye/ dev.yaml":             "/etc/motd",
		"sed -i s/red/blue/ settings.yaml":         "data.color is red and will be blue",
		"sed -i 's/size: 1/size: 2/' dev.yaml":     "size: 1 -> 2",
		"sed -i s/a-1.0.0/a-1.1.0/ dev.yaml":       "it needs credentials",
		"sed -i /manifests:/d dev.yaml":            "ConfigMap default/settings",
		"sed -i 's/w-1/w-2/g' dev.yaml":            "w-1",
		"sed -i 's/name: dev/name: new/' dev.yaml": "kube-apiserver",
	} {
		r.shell("cp -r main/. clusters; cd clusters; " + edit)
		if said := r.expect(preview, exitChanges, says); strings.Contains(said, "swordfish") {
			t.Errorf("the preview shows a secret:\n%s", said)
		}
	}
	if _, err := os.Stat("clusters/.clusterctl"); err == nil {
		t.Error("the preview has written a state")
	}
	r.expect("plan clusters --base missing", exitUsage, "--base")
	r.expect("plan clusters --base main --out plan.json", exitUsage, "out")
}

func TestPreviewOfALargeCluster(t *testing.T) {
	r := newPreview(t, map[string]string{"dev.yaml": phasetest.SSHSpec("v1.36.8", 3, 97, "")})
	r.write("clusters/dev.yaml", strings.Replace(r.spec, "v1.36.8", "v1.37.4", 1))
	began := time.Now()
	r.expect("plan clusters --base main -o json", exitDone, `"kinds": [ "restarts", "drains", "upgrades" ]`)
	t.Log("the preview took", time.Since(began))
}
