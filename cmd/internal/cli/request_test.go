package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/components/addon/source"
	"clusterctl/e2e/sim"
	"clusterctl/e2e/testenv"
)

// The test binary stands in for clusterctl when a command starts the interpreter.
func init() {
	if os.Args[0] == source.InterpreterName {
		os.Exit(source.Interpret(os.Args[1:], os.Stdin, os.Stdout))
	}
}

// request is a checkout with the spec clusters/dev.yaml, in the working directory of a guarded plan job.
type request struct {
	*testing.T
	hosts  *sim.Cluster
	spec   string // as on the main branch
	marker string // a file that only a program of the request creates
}

func newRequest(t *testing.T) *request {
	t.Helper()
	testenv.Commands(t, "git")
	empty := newEmptyHosts(t, "v1.37.4")
	r := &request{T: t, hosts: empty.hosts, spec: empty.text, marker: filepath.Join(t.TempDir(), "marker")}
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	enterFiles(t, map[string]string{"clusters/dev.yaml": r.spec})
	trusted := t.TempDir()
	noError(t, os.CopyFS(trusted, os.DirFS(".")))
	t.Setenv(trustedCheckoutVariable, trusted)
	r.shell("git init --quiet && git add . && git -c user.name=x -c user.email=x@example.com commit --quiet --message spec")
	return r
}

func (r *request) shell(script string) {
	r.Helper()
	if out, err := exec.CommandContext(r.Context(), "sh", "-ec", script).CombinedOutput(); err != nil {
		r.Fatalf("%v:\n%s", err, out)
	}
}

func (r *request) write(path, text string) {
	r.Helper()
	noError(r.T, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o755))
}

// addKustomization adds the add-on clusters/app.
func (r *request) addKustomization(text string) {
	r.write("clusters/dev.yaml", strings.Replace(r.spec, "{metrics: none}", "{metrics: none, manifests: [{name: app, path: app}]}", 1))
	r.write("clusters/app/kustomization.yaml", text)
}

// expect runs a command line, and requires that no program of the request ran. It returns all output.
func (r *request) expect(line string, code int, text string) string {
	r.Helper()
	got, out, errOut := runCLI(r.T, strings.Fields(line)...)
	if said := strings.Join(strings.Fields(out+" "+errOut), " "); got != code || !strings.Contains(said, text) {
		r.Errorf("%s: exit code %d, want %d and %q:\n%s%s", line, got, code, text, out, errOut)
	}
	if os.Remove(r.marker) == nil {
		r.Errorf("%s ran a program of the request", line)
	}
	return out + errOut
}

func TestKustomizationRunsNoProgramAndSendsNoRequest(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) { t.Errorf("kustomize requested %s", q.URL) }))
	defer server.Close()
	r := newRequest(t)
	r.write("mark", "#!/bin/sh\n: >"+r.marker+"\n")
	checkout, err := os.Getwd()
	noError(t, err)
	repository := "file://" + checkout + "?ref=--upload-pack=" + checkout + "/mark"
	noError(t, os.MkdirAll(filepath.Join("clusters/app", repository), 0o755))
	for _, text := range []string{
		fmt.Sprintf("resources: [%q]", repository),
		fmt.Sprintf("components: [%q]", repository+"&a=\n"),
		fmt.Sprintf("transformers: [%q]", "apiVersion: builtin\nkind: PatchTransformer\nmetadata: {name: a}\npath: "+server.URL+"/patch"),
	} {
		r.addKustomization(text)
		r.expect("plan clusters/dev.yaml", exitUsage, "clusterctl does not fetch remote resources")
		r.expect("spec validate clusters/dev.yaml", exitDone, "")
	}
	r.addKustomization("configMapGenerator: [{name: settings, literals: [a=b]}]")
	r.expect("plan clusters/dev.yaml --full", exitDone, "settings-")
}

func TestCommittedGitDirectoryRunsNoProgram(t *testing.T) {
	r := newRequest(t)
	r.shell(`cd clusters && git init --quiet && git add . && git -c user.name=x -c user.email=x@example.com commit --quiet --message other && mv .git/* . && rmdir .git`)
	r.write("clusters/config", fmt.Sprintf("[core]\nrepositoryformatversion = 0\nbare = false\nworktree = .\nfsmonitor = \": >%s #\"\n", r.marker))
	head, err := exec.CommandContext(t.Context(), "git", "rev-parse", "HEAD").Output()
	noError(t, err)
	for i, trusted := range []string{os.Getenv(trustedCheckoutVariable), ""} {
		t.Setenv(trustedCheckoutVariable, trusted)
		r.expect("up clusters/dev.yaml --yes", exitDone, "")
		r.expect("history clusters/dev.yaml -o json", exitDone, strings.TrimSpace(string(head)))
		r.write("clusters/dev.yaml", strings.Replace(r.spec, "maxPods: 110", fmt.Sprint("maxPods: ", 111+i), 1))
		r.expect("plan clusters/dev.yaml", exitDone, "maxPods")
	}
}

func TestRequestReadsNoPrivateFile(t *testing.T) {
	const private = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: swordfish}\n"
	addChart := func(r *request, dir string) {
		r.write("clusters/dev.yaml", strings.Replace(r.spec, "{metrics: none}", "{metrics: none, charts: [{name: app, chart: "+dir+"}]}", 1))
		r.write(filepath.Join("clusters", dir, "Chart.yaml"), "apiVersion: v2\nname: app\nversion: 1.0.0\n")
	}
	for name, c := range map[string]struct {
		prepare func(r *request, outside string)
		code    int
		says    string
	}{
		"base of one of several specs": {func(r *request, outside string) {
			r.write(outside+"/base.yaml", "swordfish: a\n")
			r.write("clusters/other.yaml", "extends: "+outside+"/base.yaml\nmetadata: {name: other}\n")
		}, exitUsage, "extends reads"},
		"link beyond PATH_MAX": {func(r *request, outside string) {
			r.write(outside+"/a.yaml", private)
			deep := strings.Repeat(strings.Repeat("d", 200)+"/", 12)
			r.shell(fmt.Sprintf("cd clusters; mkdir -p %[1]s; ln -s %[1]s one; mkdir -p one/%[1]s; ln -s %[1]s one/two; ln -s %[2]s/a.yaml one/two/a.yaml", deep, outside))
			r.write("clusters/dev.yaml", strings.Replace(r.spec, "{metrics: none}", "{metrics: none, manifests: [{name: app, path: one/two/a.yaml}]}", 1))
		}, exitUsage, "manifests.path reads"},
		"kustomization": {func(r *request, _ string) {
			r.write("base/.clusterctl/a.yaml", private)
			r.write("base/kustomization.yaml", "resources: [.clusterctl/a.yaml]")
			r.addKustomization("resources: [../../base]")
		}, exitUsage, "which is not one of the checkout's own files copy what it needs into the checkout"},
		"chart around the Git directory": {func(r *request, _ string) {
			r.write(".git/a.yaml", private)
			r.write("templates/a.yaml", `{{ .Files.Get ".git/a.yaml" }}`)
			addChart(r, "..")
		}, exitUsage, "which is not one of the checkout's own files"},
		"link in a chart": {func(r *request, outside string) {
			r.write(outside+"/a.yaml", private)
			addChart(r, "./app")
			r.shell("mkdir clusters/more; ln -s ../more clusters/app/templates; ln -s " + outside + "/a.yaml clusters/more")
		}, exitUsage, "which is not one of the checkout's own files"},
		"link among manifests": {func(r *request, outside string) {
			r.write(outside+"/a.yaml", private)
			r.write("clusters/dev.yaml", strings.Replace(r.spec, "{metrics: none}", "{metrics: none, manifests: [{name: app, path: app}]}", 1))
			r.shell("mkdir clusters/app; ln -s " + outside + "/a.yaml clusters/app")
		}, exitUsage, "which is not one of the checkout's own files"},
		"field of a base": {func(r *request, outside string) {
			r.write(outside+"/base.yaml", "extends: swordfish.yaml\n")
			r.write("clusters/other.yaml", "extends: "+outside+"/base.yaml\nmetadata: {name: other}\n")
		}, exitUsage, "extends reads"},
		"values file of the job": {func(r *request, outside string) {
			r.write(outside+"/values.yaml", "name: swordfish\n")
			r.write("clusters/app/templates/a.yaml", strings.Replace(private, "swordfish", "'{{ .Values.name }}'", 1))
			addChart(r, "./app")
			r.shell("sed -i 's|chart: ./app|&, valuesFiles: [" + outside + "/values.yaml]|' clusters/dev.yaml; cp clusters/dev.yaml $" + trustedCheckoutVariable + "/clusters")
		}, exitDone, "a values file is not one of the checkout's own files"},
		"schema": {func(r *request, outside string) {
			r.write(outside+"/a.json", `{"required": ["swordfish"]}`)
			r.write("clusters/app/values.schema.json", `{"$ref": "file://`+outside+`/a.json"}`)
			addChart(r, "./app")
		}, exitDone, ""},
		"self-contained schema": {func(r *request, _ string) {
			r.write("clusters/app/values.schema.json", `{"$schema": "http://json-schema.org/draft-07/schema#", "required": ["size"]}`)
			addChart(r, "./app")
		}, exitUsage, "missing property 'size'"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRequest(t)
			c.prepare(r, t.TempDir())
			if said := r.expect("plan clusters --full", c.code, c.says); strings.Contains(said, "swordfish") {
				t.Errorf("the plan shows the private file:\n%s", said)
			}
		})
	}
}

func TestValidationOfARequestReadsNoPrivateFile(t *testing.T) {
	r, outside := newRequest(t), t.TempDir()
	r.write(outside+"/base.yaml", "apiVersion: swordfish\n")
	r.write("clusters/other.yaml", "extends: "+outside+"/base.yaml\nmetadata: {name: other}\n")
	if said := r.expect("spec validate clusters/other.yaml", exitUsage, "extends reads"); strings.Contains(said, "swordfish") {
		t.Errorf("the error shows the private file:\n%s", said)
	}
}
