// Package architecture holds the project's layers: who may import whom, and who may print.
package architecture

import (
	"bytes"
	"encoding/json"
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"clusterctl/e2e/testenv"
)

const module = "clusterctl/"

// pkg is what `go list -json` tells of a package.
type pkg struct {
	ImportPath, Dir string
	GoFiles         []string
	Imports, Deps   []string
}

func (p pkg) path() string { return strings.TrimPrefix(p.ImportPath, module) }

// list gives the packages of the main module; nested modules, which become programs of their own,
// are not among them.
func list(t *testing.T) []pkg {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "list", "-json=ImportPath,Dir,GoFiles,Imports,Deps", "./...")
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	var pkgs []pkg
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p pkg
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			return pkgs
		} else if err != nil {
			t.Fatal(err)
		}
		pkgs = append(pkgs, p)
	}
}

// below is what every package of phases may import: the parts of the tree that know of no phase.
var below = []string{"components*", "pki", "templates", "provision", "provision/event", "provision/fanout", "provision/host", "provision/host/sshkey",
	"provision/inventory", "provision/spec", "phases/model/command", "phases/report/finding", "phases/report/redact"}

// layers says what each part of the tree may import of the project, besides provision/remedy, and its own subtree
// where it has the mark "self". The first line whose path fits a package counts; * ends a prefix.
var layers = []struct {
	path  string
	allow []string
}{
	// Leaves.
	{"provision/spec", nil},
	{"provision/inventory", nil},
	{"provision/event", nil},
	{"provision/fanout", nil},
	{"provision/file", nil},
	{"provision/sameorigin", nil},
	{"provision/timescale", nil},
	{"provision/remedy*", nil},
	{"provision/prose", nil},
	{"components/resource", []string{"components/release"}},
	{"components/release", nil},
	{"templates", nil},
	{"examples", nil},

	{"pki", []string{"provision/fanout", "provision/spec", "provision/inventory"}},
	// Pure: what runs on a host.
	{"components/bundle/recipes", []string{"components/release", "provision/file"}},
	{"components/bundle", []string{"components/bundle/notices", "components/bundle/recipes", "components/release", "provision/event", "provision/file"}},
	{"components/bundle/transport", []string{"components/bundle", "components/release", "provision/file", "provision/sameorigin"}},
	{"components/addon/source", []string{"components/resource", "provision/file", "provision/sameorigin", "provision/spec"}},
	{"components*", []string{"self", "templates", "pki", "provision/spec", "provision/inventory", "components/resource", "components/release"}},

	{"provision/host*", []string{"self", "provision/file", "provision/inventory"}},
	{"provision", []string{"provision/event", "provision/inventory", "provision/spec"}},
	{"provision/cloud/layout", []string{"components/network", "provision/inventory", "provision/spec"}},
	{"provision/cloud*", []string{"self", "provision", "provision/event", "provision/fanout", "provision/file", "provision/inventory", "provision/spec", "provision/host*"}},
	{"provision/local", []string{"provision", "provision/event", "provision/fanout", "provision/file", "provision/inventory", "provision/spec", "provision/host*"}},
	{"provision/static", []string{"provision", "provision/event", "provision/fanout", "provision/inventory", "provision/spec", "provision/host*"}},

	{"phases/report/finding", nil},
	{"phases/model/plan", []string{"components/resource", "provision/inventory"}},
	{"phases/storage/state/bucket", []string{"phases/storage/state"}},
	{"phases/storage/state", []string{"components/release", "pki", "provision/event", "provision/file", "provision/inventory", "provision/spec"}},
	{"phases/clients/health", []string{"provision/event", "provision/fanout"}},
	{"phases/clients/etcdapi", []string{"phases/report/finding", "provision/fanout"}},
	{"phases/clients/kube", []string{"components/autoscaler/scaling", "components/resource", "components/resource/diff", "pki", "provision/fanout"}},
	{"phases/clients/helm", append(below, "phases/clients/health", "phases/clients/kube")},
	{"phases/engine/apply", append(below, "phases/clients/etcdapi", "phases/clients/health", "phases/clients/kube", "phases/model/observe", "phases/model/plan")},
	{"phases/model/cluster", append(below, "phases/clients/etcdapi", "phases/clients/kube", "phases/model/observe", "phases/storage/state", "phases/model/upgrade")},
	{"phases/model/inputs", append(below, "phases/model/cluster", "phases/storage/state")},
	{"phases/model/access", append(below, "phases/model/observe", "phases/model/cluster", "phases/clients/etcdapi", "phases/clients/kube")},
	{"phases/model/survey", append(below, "phases/model/access", "phases/model/cluster", "phases/clients/dataplane", "phases/clients/etcdapi", "phases/clients/helm", "phases/clients/kube", "phases/model/observe", "phases/model/plan")},
	{"phases/engine", append(below, "phases/model/access", "phases/engine/disruption", "phases/engine/apply", "phases/model/cluster", "phases/clients/drain", "phases/clients/etcdapi", "phases/clients/health", "phases/clients/kube",
		"phases/engine/fetch", "phases/clients/helm", "phases/storage/lock", "phases/model/observe", "phases/model/plan", "phases/storage/state")},
	{"phases/diagnostics/cis", append(below, "phases/clients/kube")},
	{"phases/diagnostics/supportbundle", append(below, "phases/clients/kube")},
	{"phases/model/fileuse", append(below, "phases/clients/kube")},
	{"phases/clients/dataplane", append(below, "phases/clients/kube")},
	{"phases/clients/drain", append(below, "phases/clients/health", "phases/clients/kube")},
	{"phases/clients/placement", append(below, "phases/clients/kube")},
	{"phases/engine/disruption", append(below, "phases/clients/placement", "phases/clients/drain", "phases/clients/health", "phases/clients/kube")},
	{"phases/storage/lock", append(below, "phases/storage/state")},
	{"phases/checks/preflight", append(below, "phases/model/cluster", "phases/model/observe")},
	{"phases/model/scope", append(below, "phases/model/cluster", "phases/model/pending")},
	{"phases/diagnostics/triage", append(below, "phases/clients/drain", "phases/clients/kube")},
	{"phases/model/upgrade", append(below, "phases/clients/drain", "phases/clients/etcdapi")},
	{"phases/model/pending", append(below, "phases/model/cluster", "phases/storage/state")},
	{"phases/diagnostics/advice", []string{"phases/model/command", "phases/report/finding", "phases/model/pending", "provision/spec"}},
	{"phases/diagnostics/changes", []string{"phases/report/finding", "phases/model/observe"}},
	{"phases/diagnostics/certs", append(below, "phases/model/cluster")},
	{"phases/engine/gate", append(below, "phases/model/access", "phases/model/cluster", "phases/clients/dataplane", "phases/engine", "phases/clients/etcdapi", "phases/clients/health", "phases/clients/kube", "phases/model/observe",
		"provision/cloud/layout")},
	{"phases/checks/withdrawal", append(below, "phases/clients/placement", "phases/engine/disruption", "phases/clients/kube", "phases/model/plan")},
	{"phases/checks/check", append(below, "phases/clients/placement", "phases/model/access", "phases/engine/disruption", "phases/checks/arguments", "phases/model/cluster", "phases/clients/dataplane", "phases/clients/drain", "phases/engine", "phases/clients/etcdapi",
		"phases/model/fileuse", "phases/engine/gate", "phases/clients/kube", "phases/model/kubeadm", "phases/model/observe", "phases/model/pending", "phases/model/plan", "phases/storage/state", "phases/model/upgrade")},
	{"phases/backup", append(below, "phases/model/access", "phases/model/cluster", "phases/clients/etcdapi", "phases/model/inputs", "phases/model/observe", "phases/model/salvage", "phases/storage/state")},
	{"phases/backup/isolation", []string{"provision/file"}},
	{"phases/backup/replica", append(below, "phases/backup", "phases/model/cluster", "phases/clients/etcdapi", "phases/clients/health", "phases/backup/isolation")},
	{"phases/backup/extract", append(below, "phases/backup", "phases/backup/replica")},
	{"phases/backup/rehearsal", append(below, "phases/model/access", "phases/backup", "phases/clients/health", "phases/backup/replica")},
	{"phases/engine/rekey", append(below, "phases/model/access", "phases/model/cluster", "phases/clients/health", "phases/model/inputs", "phases/clients/etcdapi", "phases/clients/kube", "phases/storage/state")},
	{"phases/model/kubeadm", append(below, "phases/model/cluster", "phases/model/fileuse", "phases/clients/kube", "phases/model/observe", "phases/storage/state")},
	{"phases/engine/standby", append(below, "phases/model/cluster", "phases/engine", "phases/engine/gate", "phases/clients/health", "phases/clients/kube")},
	{"phases/model/salvage", append(below, "phases/model/cluster", "phases/model/observe")},
	{"phases/engine/teardown", append(below, "phases/clients/health", "phases/clients/kube")},
	{"phases", append(below, "phases/model/cluster", "phases/engine", "phases/engine/gate", "phases/clients/health")},
	{"phases/diagnostics/status", append(below, "phases/clients/dataplane", "phases/model/pending", "phases/model/access", "phases/engine/disruption", "phases/checks/check", "phases/engine/gate", "phases/model/cluster", "phases/engine", "phases/clients/etcdapi", "phases/clients/kube", "phases/model/observe", "phases/storage/state")},
	{"phases/pipeline/session", append(below, "phases/backup", "phases/checks*", "phases/clients*", "phases/engine*", "phases/model*", "phases/storage*")},
	{"phases/pipeline/kubeconfig", append(below, "phases/checks/check", "phases/checks/preflight", "phases/clients/kube", "phases/model*", "phases/storage/state", "phases/pipeline/session")},
	{"phases/pipeline/run", append(below, "phases", "phases/backup", "phases/checks*", "phases/clients*", "phases/engine*", "phases/model*", "phases/storage*",
		"phases/pipeline*", "provision/file")},
	{"phases/workflows*", append(below, "phases*")},
	{"phases*", below},

	{"cmd/internal/view", []string{"components/resource", "phases*", "provision", "provision/event", "provision/inventory", "provision/spec"}},
	{"cmd*", []string{"*"}},
	{"e2e*", []string{"*"}},
}

func fits(pattern, path string) bool {
	prefix, open := strings.CutSuffix(pattern, "*")
	return path == pattern || open && (path == prefix || prefix == "" || strings.HasPrefix(path, prefix+"/"))
}

func TestImportsGoOneWay(t *testing.T) {
	for _, p := range list(t) {
		i := slices.IndexFunc(layers, func(l struct {
			path  string
			allow []string
		}) bool {
			return fits(l.path, p.path())
		})
		if i < 0 {
			if len(p.GoFiles) > 0 {
				t.Errorf("%s has no line in the table of layers", p.path())
			}
			continue
		}
		layer := layers[i]
		for _, imported := range p.Imports {
			rest, ours := strings.CutPrefix(imported, module)
			if !ours || slices.Contains([]string{"provision/prose", "provision/remedy", "provision/timescale"}, rest) {
				continue
			}
			allowed := slices.ContainsFunc(layer.allow, func(pattern string) bool {
				return fits(pattern, rest) || pattern == "self" && fits(layer.path, rest)
			})
			if !allowed {
				t.Errorf("%s imports %s, which its layer may not", p.path(), rest)
			}
		}
	}
}

// jobs are done in one way: who may import a library that does one of them, separated by spaces; empty for nobody.
var jobs = map[string]string{
	"github.com/google/renameio/v2":        "provision/file",
	"k8s.io/apimachinery/pkg/util/version": "", // github.com/hashicorp/go-version compares versions
	"golang.org/x/mod/semver":              "",
	"github.com/blang/semver":              "provision/cloud* e2e/standin", // interfaces of Pulumi's SDK have its type
}

func TestEachJobIsDoneInOneWay(t *testing.T) {
	for _, p := range list(t) {
		for _, imported := range p.Imports {
			by, one := jobs[imported]
			if one && !slices.ContainsFunc(strings.Fields(by), func(pattern string) bool { return fits(pattern, p.path()) }) {
				t.Errorf("%s imports %s, which is for %q alone", p.path(), imported, by)
			}
		}
	}
	eachSelector(t, func(p pkg) bool { return p.path() != "provision/file" }, func(where, selector string) {
		if selector == "unix.Flock" || selector == "syscall.Flock" {
			t.Errorf("%s: %s: provision/file locks files", where, selector)
		}
	})
}

// pure are the parts that compute and touch nothing outside of them.
var pure = []string{"components", "components/addon", "components/adoption", "components/balancer", "components/cni", "components/containerd", "components/coredns", "components/etcd",
	"components/flannel", "components/kubernetes", "components/linux", "components/network", "components/optional", "components/release", "components/resource", "components/selinux", "components/workloadidentity", "pki", "templates", "phases/model/plan",
	"phases/model/cluster", "provision/inventory"}

func TestPurePackagesDoNoInputOrOutput(t *testing.T) {
	// net.JoinHostPort puts brackets around IPv6 addresses and does no I/O.
	exceptions := map[string]string{"components": "net"}
	found := 0
	for _, p := range list(t) {
		if !slices.Contains(pure, p.path()) {
			continue
		}
		found++
		for _, imported := range p.Imports {
			bad := slices.Contains([]string{"os", "os/exec", "net", "net/http", "syscall", "log", "log/slog", "math/rand", "math/rand/v2", "crypto/rand"}, imported)
			if bad && exceptions[p.path()] != imported && !(p.path() == "pki" && imported == "log/slog") { // slog.LogValuer hides secrets
				t.Errorf("%s imports %s and must do no I/O", p.path(), imported)
			}
			if rest, ok := strings.CutPrefix(imported, module); ok && (fits("provision/host*", rest) || rest == "provision/file") {
				t.Errorf("%s imports %s and must not know hosts or files", p.path(), rest)
			}
		}
	}
	if found != len(pure) {
		t.Errorf("%d of %d pure packages found: %v", found, len(pure), pure)
	}
}

// TestPurePackagesReadNoClock: what is planned follows from its input alone.
func TestPurePackagesReadNoClock(t *testing.T) {
	eachSelector(t, func(p pkg) bool { return slices.Contains(pure, p.path()) }, func(where, selector string) {
		if selector == "time.Now" || selector == "time.Since" {
			t.Errorf("%s: %s in a pure package", where, selector)
		}
	})
}

func TestOnlyViewPrints(t *testing.T) {
	view := func(p pkg) bool {
		return !slices.Contains([]string{"cmd/internal/view", "cmd/clusterctl", "components/release/versions"}, p.path()) && !fits("e2e*", p.path()) &&
			!fits("cmd/packaging*", p.path())
	}
	eachSelector(t, view, func(where, selector string) {
		switch selector {
		case "fmt.Print", "fmt.Println", "fmt.Printf", "os.Stdout", "os.Stderr", "log.Print", "log.Printf", "log.Println", "log.Fatal", "log.Fatalf":
			t.Errorf("%s: %s: only cmd/internal/view prints", where, selector)
		}
	})
}

// eachSelector calls do for every x.Y in the files of the packages that keep accepts.
func eachSelector(t *testing.T, keep func(pkg) bool, do func(where, selector string)) {
	t.Helper()
	files := token.NewFileSet()
	for _, p := range list(t) {
		if !keep(p) {
			continue
		}
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(files, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			ast.Inspect(file, func(n ast.Node) bool {
				s, ok := n.(*ast.SelectorExpr)
				if !ok {
					return true
				}
				if x, ok := s.X.(*ast.Ident); ok {
					pos := files.Position(s.Pos())
					do(p.path()+"/"+name+":"+strconv.Itoa(pos.Line), x.Name+"."+s.Sel.Name)
				}
				return true
			})
		}
	}
}

// TestMakeBuildsInACheckoutOfSomebodyElse: git refuses to answer there, and Go to build without git's answer.
func TestMakeBuildsInACheckoutOfSomebodyElse(t *testing.T) {
	testenv.Commands(t, "make", "git")
	cmd := exec.CommandContext(t.Context(), "make", "-s", "--eval", "flags: ; @echo $$GOFLAGS", "flags")
	cmd.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull, "GIT_CONFIG_NOSYSTEM=1", "GIT_TEST_ASSUME_DIFFERENT_OWNER=1")
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.HasSuffix(string(out), " -buildvcs=false\n") {
		t.Errorf("GOFLAGS are %s, error %v", out, err)
	}
}

func TestArchitectureDocumentListsEveryPackage(t *testing.T) {
	text, err := os.ReadFile("docs/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range list(t) {
		group, name := path.Split(p.path())
		if !slices.Contains([]string{"components/", "provision/", "phases/"}, group) && path.Dir(path.Clean(group)) != "phases" {
			continue
		}
		row := regexp.MustCompile(`(?m)^\| .` + strings.TrimSuffix(group, "/") + `[/\x60].*\b` + name + `\b`)
		if !row.Match(text) && !bytes.Contains(text, []byte("| `"+p.path()+"`")) {
			t.Errorf("the table of packages lacks %s", p.path())
		}
	}
}
