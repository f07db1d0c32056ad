package release

import (
	"go/version"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"clusterctl/e2e/testenv"
)

func TestToolchainBuildsEveryModule(t *testing.T) {
	recipes, err := filepath.Glob("../*/build/*/go.mod")
	if err != nil || len(recipes) == 0 {
		t.Fatalf("recipes %v, error %v", recipes, err)
	}
	for _, path := range append(recipes, "../../go.mod", "../../.ci/tools/go.mod") {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if need := regexp.MustCompile(`(?m)^go (\S+)`).FindSubmatch(text); need == nil || version.Compare(GoToolchain(), "go"+string(need[1])) < 0 {
			t.Errorf("%s cannot build %s, which needs %q", GoToolchain(), path, need)
		}
	}
}

func TestToolchainIsSelectedByMakeAndNamedInTheManual(t *testing.T) {
	testenv.Commands(t, "make")
	for _, c := range []struct{ set, installed, want string }{
		{"", GoToolchain(), "local"},
		{"auto", "go1.27.100", "local"},
		{"local", "go1.27.0", GoToolchain()},
		{"go1.26.8", GoToolchain(), "go1.26.8"},
	} {
		bin := t.TempDir()
		if err := os.WriteFile(filepath.Join(bin, "go"), []byte("#!/bin/sh\necho "+c.installed+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), "make", "-s", "--no-print-directory", "--eval", "selected: ; @echo $$GOTOOLCHAIN", "selected", "NATIVE=linux-amd64")
		cmd.Dir, cmd.Env = "../..", append(os.Environ(), "GOTOOLCHAIN="+c.set, "MAKEFLAGS=", "PATH="+bin+":"+os.Getenv("PATH"))
		if out, err := cmd.Output(); err != nil || strings.TrimSpace(string(out)) != c.want {
			t.Errorf("%+v: make selects %s, error %v", c, out, err)
		}
	}
	for path, want := range map[string]string{
		"docs/start/install.md": GoToolchain(), ".github/workflows/release.yaml": "components/release/go-toolchain",
	} {
		if text, err := os.ReadFile("../../" + path); err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s does not name %s; error %v", path, want, err)
		}
	}
}

// The pairs are the fixed versions of advisories in Go's vulnerability database.
func TestToolchainFixesAreComparedAcrossMinorVersions(t *testing.T) {
	for _, pair := range [][2]string{{"go1.25.8", "go1.26.1"}, {"go1.25.13", "go1.26.6"}, {"go1.26.9", "go1.27.2"}, {"go1.26.10", "go1.27.3 X:nodwarf5"}} {
		if GoLacksFixes(pair[0], pair[1]) || GoLacksFixes(pair[1], pair[0]) {
			t.Errorf("%s have the same fixes", pair)
		}
	}
	if !GoLacksFixes("go1.26.8", "go1.26.11") || !GoLacksFixes("go1.27.3", "go1.26.11") || GoLacksFixes("devel", "go1.26.11") {
		t.Error("an earlier patch must lack the fixes, and an unknown version must not be judged")
	}
}
