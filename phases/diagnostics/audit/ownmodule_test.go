package audit

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// checkoutBuild compiles a program as upstream does, with the component as its main module.
func checkoutBuild(t *testing.T, module string) []byte {
	t.Helper()
	dir := t.TempDir()
	write(t, filepath.Join(dir, "go.mod"), "module "+module+"\n\ngo 1.26\n")
	write(t, filepath.Join(dir, "main.go"), "package main\nfunc main() {}")
	cmd := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w", "-o", "program", ".")
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "GOOS=linux")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	program, err := os.ReadFile(filepath.Join(dir, "program"))
	if err != nil {
		t.Fatal(err)
	}
	return program
}

func TestAMissingMatchIsNotACleanResult(t *testing.T) {
	const corednsModule = "github.com/coredns/coredns"
	db := t.TempDir()
	for id, a := range map[string][2]string{"GO-2030-0001": {corednsModule, "1.12.1"}, "GO-2030-0002": {etcdRootModule, "3.7.2"}} {
		write(t, filepath.Join(db, id+".json"), fmt.Sprintf(`{"id": %q, "modified": "2030-01-30T00:00:00Z",
			"affected": [{"package": {"name": %q, "ecosystem": "Go"}, "ranges": [{"type": "SEMVER", "events": [{"introduced": "0"}, {"fixed": %q}]}],
			"ecosystem_specific": {"imports": [{"path": %[2]q, "symbols": ["Misspelled"]}]}}]}`, id, a[0], a[1]))
	}
	coredns, etcd := checkoutBuild(t, corednsModule), checkoutBuild(t, "go.etcd.io/etcd/server/v3")
	for name, c := range map[string]struct {
		component, version string
		program            []byte
		code               int
		says               string
	}{
		"wrong symbol":       {"coredns", "v1.12.0", coredns, ExitFindings, "GO-2030-0001"},
		"fixed version":      {"coredns", "v1.12.1", coredns, 0, ""},
		"etcd's root module": {"etcd", "v3.7.1", etcd, ExitFindings, "GO-2030-0002"},
		"unknown version":    {"coredns", "latest", coredns, 1, "does not record its own version"},
		"damaged binary":     {"containerd", "", coredns[:100], 1, "not a Go binary"},
		"upstream's pause":   {"pause", "", []byte("C"), 0, "was not checked"},
	} {
		b := Binary{Component: c.component, Version: c.version, Name: "program", Hosts: []string{"cp-1"}, read: func(context.Context) ([]byte, error) { return c.program, nil }}
		report, err := Run(t.Context(), Request{Binaries: []Binary{b}, Kubernetes: "v1.37.4", Database: db, MaxAge: 48 * time.Hour, Now: today})
		if err != nil || exitCode(report.Verdict()) != c.code || !strings.Contains(fmt.Sprint(report), c.says) {
			t.Errorf("%s: error %v, verdict %v, report %+v", name, err, report.Verdict(), report)
		}
	}
}

func TestADistributionsShimIsListed(t *testing.T) {
	shim := filepath.Join(t.TempDir(), "containerd-shim-runc-v2")
	if out, err := exec.CommandContext(t.Context(), "cp", "/bin/sh", shim).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	out, err := exec.CommandContext(t.Context(), shim, "-c", binariesScript, "audit", t.TempDir()).CombinedOutput()
	if err != nil || !strings.Contains(string(out), " "+shim+"\n") {
		t.Errorf("%v: %s", err, out)
	}
}
