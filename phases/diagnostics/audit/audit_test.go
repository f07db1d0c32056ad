package audit

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"clusterctl/components/release"
)

var today = time.Date(2030, 1, 31, 12, 0, 0, 0, time.UTC)

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
		t.Fatal(err)
	}
}

// strippedProgram compiles a program as a bundle does. The compiler inlines its only call of unicode/utf8.RuneStart.
func strippedProgram(t *testing.T) Binary {
	t.Helper()
	dir := t.TempDir()
	write(t, filepath.Join(dir, "go.mod"), "module program\n\ngo 1.26\n")
	write(t, filepath.Join(dir, "main.go"), `package main
import ("container/list"; "os"; "unicode/utf8")
func main() { l := list.New(); l.PushBack(utf8.RuneStart(os.Args[0][0])); if utf8.RuneStart(os.Args[0][1]) { os.Exit(l.Len()) } }`)
	cmd := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w", "-o", "program", ".")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOOS=linux")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return Binary{Component: "balancer", Version: "v1.0.0", Name: "program", Arch: "amd64", Hosts: []string{"cp-1"},
		read: func(context.Context) ([]byte, error) { return os.ReadFile(filepath.Join(dir, "program")) }}
}

func testDatabase(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	for i, a := range []struct{ pkg, symbol, fixed string }{
		{"container/list", "List.PushBack", "1.99.1"},
		{"unicode/utf8", "RuneStart", "1.99.2"},
		{"container/list", "List.MoveAfter", "1.99.3"},
		{"archive/tar", "Reader.Next", "1.99.4"},
		{"container/list", "List.PushBack", "1.20.0"},
	} {
		id := fmt.Sprintf("GO-2030-000%d", i+1)
		write(t, filepath.Join(dir, id+".json"), fmt.Sprintf(`{"id": %q, "aliases": ["CVE-2030-%d"], "modified": "2030-01-30T00:00:00Z", "summary": "A test",
			"affected": [{"package": {"name": "stdlib", "ecosystem": "Go"}, "ranges": [{"type": "SEMVER", "events": [{"introduced": "0"}, {"fixed": %q}]}],
			"ecosystem_specific": {"imports": [{"path": %q, "symbols": [%q]}]}}]}`, id, i+1, a.fixed, a.pkg, a.symbol))
	}
	return dir
}

func exitCode(err error) int {
	if found, ok := errors.AsType[*findingsError](err); ok {
		return found.ExitCode()
	}
	return map[bool]int{true: 0, false: 1}[err == nil]
}

func TestAudit(t *testing.T) {
	base := Request{Binaries: []Binary{strippedProgram(t)}, Kubernetes: "v1.37.4", Spec: "prod.yaml", Database: testDatabase(t), MaxAge: 48 * time.Hour, Now: today}
	run := func(t *testing.T, edit func(*Request)) Report {
		t.Helper()
		r := base
		edit(&r)
		report, err := Run(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		return report
	}
	all := []Exception{{ID: "GO-2030-0001", Expires: "2030-01-31"}, {ID: "CVE-2030-2", Component: "balancer", Expires: "2030-02-01"}}

	t.Run("TellsLinkedCodeFromAVersionMatch", func(t *testing.T) {
		report := run(t, func(*Request) {})
		var got []string
		for _, f := range report.Findings {
			got = append(got, fmt.Sprint(f.ID, " ", f.Linked, " ", f.Fixed, " ", f.Hosts))
		}
		want := []string{"GO-2030-0001 true v1.99.1 [cp-1]", "GO-2030-0002 true v1.99.2 [cp-1]", "GO-2030-0003 false v1.99.3 [cp-1]", "GO-2030-0004 false v1.99.4 [cp-1]"}
		if !slices.Equal(got, want) || exitCode(report.Verdict()) != ExitFindings {
			t.Errorf("findings %q, verdict %v", got, report.Verdict())
		}
		if want := []string{"GOTOOLCHAIN=go1.99.2 clusterctl bundle build --kubernetes v1.37.4 --arch amd64", "clusterctl up prod.yaml"}; !slices.Equal(report.Commands, want) {
			t.Errorf("commands %q, want %q", report.Commands, want)
		}
	})
	t.Run("ExceptionsApplyUntilTheyExpire", func(t *testing.T) {
		if report := run(t, func(r *Request) { r.Ignore = all }); report.Verdict() != nil || !report.Complete || len(report.Commands) > 0 {
			t.Errorf("verdict %v, commands %q", report.Verdict(), report.Commands)
		}
		report := run(t, func(r *Request) { r.Ignore, r.Now = all, today.Add(12*time.Hour) })
		if report.Advisories(Finding.Open) != 1 || !slices.Equal(report.Warnings, []string{"the exception for GO-2030-0001 expired on 2030-01-31"}) {
			t.Errorf("findings %+v, warnings %q", report.Findings, report.Warnings)
		}
		if report := run(t, func(r *Request) {
			r.Ignore = []Exception{{ID: "GO-2030-0001", Component: "etcd", Expires: "2031-01-01"}}
		}); report.Advisories(Finding.Open) != 2 {
			t.Errorf("an exception for another component applies: %+v", report.Findings)
		}
	})
	t.Run("IsNeverCleanIfIncomplete", func(t *testing.T) {
		unreadable := Binary{Name: "gone", read: func(context.Context) ([]byte, error) { return nil, os.ErrNotExist }}
		for want, edit := range map[string]func(*Request){
			"no advisories after 2030-01-30; download a current copy, or accept its age with --max-db-age": func(r *Request) { r.MaxAge = time.Hour },
			"is empty or has no date": func(r *Request) { r.Database = t.TempDir() },
			"cannot check gone":       func(r *Request) { r.Binaries = []Binary{unreadable} },
			"cp-2 is unreachable":     func(r *Request) { r.Unchecked = []error{errors.New("cp-2 is unreachable")} },
		} {
			report := run(t, func(r *Request) { r.Ignore = all; edit(r) })
			if err := report.Verdict(); report.Complete || exitCode(err) != 1 || !strings.Contains(err.Error(), want) {
				t.Errorf("verdict %v, want %q", err, want)
			}
		}
	})
	t.Run("NeedsADatabase", func(t *testing.T) {
		for _, source := range []string{filepath.Join(t.TempDir(), "missing"), "http://user:hunter2@127.0.0.1:1"} {
			_, err := Run(t.Context(), Request{Database: source, Now: today})
			if err == nil || strings.Contains(err.Error(), "hunter2") || !strings.Contains(err.Error(), "; without internet access, pass a local copy with --db") {
				t.Errorf("%s: error %v", source, err)
			}
		}
	})
}

func TestAuditNamesTheCommandThatInstallsAFix(t *testing.T) {
	r := Request{Kubernetes: "v1.37.1", Spec: "prod.yaml"}
	rel, err := release.For(r.Kubernetes)
	if err != nil {
		t.Fatal(err)
	}
	const build = "clusterctl bundle build --kubernetes v1.37.1 --arch arm64"
	var findings []Finding
	for _, c := range []struct{ component, module, version, fixed, want string }{
		{"containerd", "github.com/containerd/containerd/v2", "v2.4.0", "v2.4.1", build + " --component containerd=" + rel.Version("containerd")},
		{"containerd", "github.com/containerd/containerd/v2", "v2.4.0", "v2.4.90", build + " --component containerd=v2.4.90"},
		{"containerd", "github.com/containerd/containerd/v2", "v2.4.0", "v2.5.0", ""},
		{"containerd", "golang.org/x/net", "v0.58.0", "", ""},
		{"containerd", "golang.org/x/net", "v0.58.0", "v0.100.0", build + " --library golang.org/x/net=v0.100.0"},
		{"coredns", "golang.org/x/net", "v0.58.0", "v0.60.0", build + " --library golang.org/x/net=v0.60.0"},
		{"etcd", "go.etcd.io/etcd/client/v3", "v3.7.1", "v3.7.90", build + " --component etcd=v3.7.90"},
		{"kubernetes", "k8s.io/apiserver", "v0.37.1", "v0.37.90", "clusterctl bundle build --kubernetes v1.37.90 --arch arm64"},
		{"runc", "stdlib", "v1.26.8", "v1.26.9", build},
	} {
		f := Finding{Module: c.module, Version: c.version, Fixed: c.fixed, Linked: true}
		f.change = changeFor(r, Binary{Component: c.component, Arch: "arm64"}, f)
		if findings = append(findings, f); command(r, f.change) != c.want {
			t.Errorf("%+v: got %q", c, command(r, f.change))
		}
	}
	findings = append(findings, Finding{Linked: true, change: changeFor(r, Binary{Replaced: true}, Finding{})})
	want := []string{
		"clusterctl bundle build --kubernetes v1.37.90 --arch arm64 --component containerd=v2.4.90 --component etcd=v3.7.90 --bundle-dir b",
		"clusterctl bundle build --kubernetes v1.37.90 --arch arm64 --library golang.org/x/net=v0.100.0 --bundle-dir b",
		"clusterctl upgrade prod.yaml --to v1.37.90 --bundle-dir b", "clusterctl reboot prod.yaml",
	}
	r.BundleDir = "b"
	if got := commands(r, findings); !slices.Equal(got, want) {
		t.Errorf("commands %q, want %q", got, want)
	}
}

func TestSymbolsHaveTheFormOfAdvisories(t *testing.T) {
	for name, want := range map[string]symbol{
		"net/http.(*Server).Serve":                        {"net/http", "Server.Serve"},
		"go.etcd.io/etcd/server/v3/auth.Token.Check":      {"go.etcd.io/etcd/server/v3/auth", "Token.Check"},
		"gopkg.in/yaml%2ev3.(*List[example.com/a.T]).Add": {"gopkg.in/yaml.v3", "List.Add"},
		"slices.Sort[go.shape.[]int]":                     {"slices", "Sort"},
		"type:.eq.net/url.URL":                            {},
		"":                                                {},
	} {
		if got, ok := parseSymbol(name); ok != (want != symbol{}) || ok && got != want {
			t.Errorf("%q is %v, %v", name, got, ok)
		}
	}
}

func TestIgnoreListNeedsReasonsAndDates(t *testing.T) {
	for entry, valid := range map[string]bool{
		"{id: GO-2030-0001, reason: not reachable, expires: 2030-01-31}":              true,
		"{id: GO-2030-0001, expires: 2030-01-31}":                                     false,
		"{id: GO-2030-0001, reason: not reachable}":                                   false,
		"{id: GO-2030-0001, reason: not reachable, expires: never}":                   false,
		"{id: GO-2030-0001, reason: not reachable, expires: 2030-01-31, componnt: a}": false,
	} {
		path := filepath.Join(t.TempDir(), "ignore.yaml")
		write(t, path, "ignore: ["+entry+"]")
		if list, err := ReadExceptions(path); (err == nil) != valid || valid && list[0].Expires != "2030-01-31" {
			t.Errorf("%s: %v, error %v", entry, list, err)
		}
	}
}

func TestLinkedFunctionBelongsToTheInnermostModule(t *testing.T) {
	for pkg, want := range map[string]string{
		"example.com/sdk/log/internal": "[false true false]", "example.com/sdk/logger": "[true false false]",
		"net/http": "[false false true]", "example.com/replaced": "[true true false]",
	} {
		findings := []Finding{{ID: "a", Module: "example.com/sdk"}, {ID: "a", Module: "example.com/sdk/log"}, {ID: "a", Module: "stdlib"}}
		markLinked(findings, "a", pkg)
		if got := fmt.Sprint([]bool{findings[0].Linked, findings[1].Linked, findings[2].Linked}); got != want {
			t.Errorf("%s: linked %s, want %s", pkg, got, want)
		}
	}
}
