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

// request is a checkout with the spec clusters/dev.yaml, in the working directory.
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
	r.expect("up clusters/dev.yaml --yes", exitDone, "")
	r.expect("history clusters/dev.yaml -o json", exitDone, strings.TrimSpace(string(head)))
	r.write("clusters/dev.yaml", strings.Replace(r.spec, "maxPods: 110", "maxPods: 111", 1))
	r.expect("plan clusters/dev.yaml", exitDone, "maxPods")
}
