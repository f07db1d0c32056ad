package bundle

import (
	"bytes"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"clusterctl/components/release"
)

func TestToolchainSelection(t *testing.T) {
	oldest := release.GoToolchain()
	for _, c := range []struct{ set, installed, served, want string }{
		{"", oldest, "none", oldest},
		{"auto", "go1.99.1", oldest, "go1.99.1"},
		{"local", "go1.99.1", oldest, "go1.99.1"},
		{"local", "go1.27.0", oldest, oldest},
		{"go1.26.8+auto", oldest, "go1.26.8", "go1.26.8"},
		{"", "go1.27.0", "none", ""},
		{"go1.26.8", oldest, "none", ""},
	} {
		bin := t.TempDir()
		script := "#!/bin/sh\ncase $GOTOOLCHAIN in local) echo " + c.installed + ";; " + c.served + ") echo $GOTOOLCHAIN;; *) exit 1;; esac\n"
		check(t, os.WriteFile(filepath.Join(bin, "go"), []byte(script), 0o755))
		t.Setenv("PATH", bin)
		t.Setenv("GOTOOLCHAIN", c.set)
		tools, err := findToolchain(t.Context(), "linux", runtime.GOARCH)
		if c.want == "" {
			wantError(t, err, " is not available", "; set GOTOOLCHAIN to a Go version that is installed or that your module proxy serves")
		} else if err != nil || tools.version != c.want {
			t.Errorf("%+v: selected %s, error %v", c, tools.version, err)
		}
	}
}

func TestToolchainIsComparedWithThatOfUpstream(t *testing.T) {
	r, err := release.For(release.Supported()[0])
	check(t, err)
	root, err := filepath.Abs("../..")
	check(t, err)
	tools, err := findToolchain(t.Context(), "linux", runtime.GOARCH)
	check(t, err)
	b := &builder{tools: tools, release: r, options: Options{Root: root}}
	for version, warns := range map[string]bool{"go1.26.0": true, release.GoToolchain(): false, "go1.99.0": false} {
		b.tools.version = version
		if got := strings.Join(b.toolchainWarnings(t.Context()), "\n"); strings.Contains(got, "; to include them, set GOTOOLCHAIN to a newer patch of Go") != warns {
			t.Errorf("%s: got the warnings %q", version, got)
		}
	}
}

func TestToolchainOfABundleIsRecorded(t *testing.T) {
	tools, err := findToolchain(t.Context(), "linux", runtime.GOARCH)
	check(t, err)
	if got := newLab(t).mustBuild().OldestGo(); got != tools.version {
		t.Errorf("got %q, want %q", got, tools.version)
	}
}

func TestRebuildKeepsANewerToolchain(t *testing.T) {
	const newer = "go1.99.1"
	built := newLab(t).mustBuild()
	manifest, sbom, err := built.Files()
	check(t, err)
	sbom = bytes.ReplaceAll(sbom, []byte(`"`+strings.TrimPrefix(built.OldestGo(), "go")+`"`), []byte(`"`+strings.TrimPrefix(newer, "go")+`"`))
	dir := built.store.bundle(bundleName(built.Kubernetes, built.OS, built.Arch))
	check(t, os.WriteFile(filepath.Join(dir, built.SBOM.Name), sbom, 0o600))
	check(t, os.WriteFile(filepath.Join(dir, manifestFile), bytes.ReplaceAll(manifest, []byte(built.SBOM.SHA256), []byte(sha256Hex(sbom))), 0o600))
	for _, c := range []struct{ selected, available, want, note string }{
		{installedToolchain, newer, newer, "keeps the toolchain"},
		{release.GoToolchain(), newer, newer, "keeps the toolchain"},
		{release.GoToolchain(), "none", release.GoToolchain(), "lacks its fixes"},
		{"go1.26.8", newer, "go1.26.8", ""},
	} {
		bin := t.TempDir()
		check(t, os.WriteFile(filepath.Join(bin, "go"), []byte("#!/bin/sh\n[ \"$GOTOOLCHAIN\" = "+c.available+" ]\n"), 0o755))
		t.Setenv("PATH", bin)
		b := &builder{store: built.store, tools: toolchain{goos: built.OS, goarch: built.Arch, name: c.selected, version: release.GoToolchain()}}
		if b.keepToolchain(t.Context()); b.tools.name != c.want || !strings.Contains(strings.Join(b.notes, ""), c.note) {
			t.Errorf("%+v: selected %s with the notes %q", c, b.tools.name, b.notes)
		}
	}
}
