package bundle

import (
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"clusterctl/components/release"
)

func TestProgramsWithCNeedTheTargetsCompiler(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	other := map[string]string{"amd64": "arm64"}[runtime.GOARCH]
	if other == "" {
		other = "amd64"
	}
	for goarch, want := range map[string]string{
		other:          "; install the cross toolchain: sh -c \"dpkg --add-architecture " + other,
		runtime.GOARCH: "; install them: apt-get install libseccomp-dev gcc pkg-config",
	} {
		_, _, err := toolchain{goarch: goarch}.inputs(t.Context(), release.Artifact{Name: "runc", Cgo: "libseccomp"})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", goarch, err, want)
		}
	}
}

// TestBillOfMaterialsListsLibrariesInC: the tools that tell their versions are stand-ins.
func TestBillOfMaterialsListsLibrariesInC(t *testing.T) {
	tools := t.TempDir()
	for name, answer := range map[string]string{"gcc": "12.2.0\nx86_64-linux-gnu", "pkg-config": "2.5.4", "getconf": "glibc 2.36"} {
		if err := os.WriteFile(filepath.Join(tools, name), []byte("#!/bin/sh\necho '"+answer+"'\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", tools)
	inputs, linked, err := toolchain{goarch: runtime.GOARCH, version: "go1.26.0"}.inputs(t.Context(), release.Artifact{Name: "runc", Cgo: "libseccomp"})
	if want := []string{"go1.26.0", "12.2.0\nx86_64-linux-gnu", "2.5.4", "glibc 2.36"}; err != nil || !slices.Equal(inputs, want) {
		t.Fatalf("inputs %q, %v; want %q", inputs, err, want)
	}
	bill, err := billOfMaterials(t.Context(), Manifest{Kubernetes: "v9.9.9"}, sbomContent{}, []*record{{Artifact: Artifact{Name: "runc"}, Go: "go1.26.0", Libraries: linked}})
	if err != nil {
		t.Fatal(err)
	}
	for _, purl := range []string{"pkg:generic/libseccomp@2.5.4", "pkg:generic/glibc@2.36", "cpe:2.3:a:gnu:glibc:2.36:*:*:*:*:*:*:*", "pkg:golang/stdlib@1.26.0"} {
		if !strings.Contains(string(bill), `"`+purl+`"`) {
			t.Errorf("the bill lacks %s:\n%s", purl, bill)
		}
	}
}

func TestSBOMNamesDebianPackagesWithTheirSource(t *testing.T) {
	installed, err := exec.CommandContext(t.Context(), "dpkg-query", "--show", "--showformat=${Version}", "libc6:"+runtime.GOARCH).Output()
	if err != nil {
		t.Skip("this machine has no libc6 package")
	}
	upstream, _, _ := strings.Cut(string(installed), "-")
	want := regexp.MustCompile(`^pkg:deb/\w+/libc6@` + regexp.QuoteMeta(url.QueryEscape(string(installed))) + `\?arch=arm64&distro=\w+-[\w.]+&upstream=glibc$`)
	for _, l := range []library{{"libc6", string(installed)}, {"glibc", upstream}} {
		if got := libraryComponent(t.Context(), l, "arm64"); !want.MatchString(got.PackageURL) || got.Version != string(installed) {
			t.Errorf("%v is %s with version %s, want %s with %s", l, got.PackageURL, got.Version, want, installed)
		}
	}
}
