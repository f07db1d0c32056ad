package bundle

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"clusterctl/components/bundle/notices"
	"clusterctl/components/release"
)

func wantError(t *testing.T, err error, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if err == nil || !strings.Contains(err.Error(), part) {
			t.Errorf("error %v, want %q", err, part)
		}
	}
}

func TestPatchLookUp(t *testing.T) {
	proxy := t.TempDir()
	for version, need := range map[string]string{"v1.37.50": "1.26.0", "v1.37.51": "1.99.0"} {
		base := filepath.Join(proxy, "k8s.io/kubernetes/@v", version)
		write(t, base+".info", `{"Version":"`+version+`","Time":"2027-01-02T03:04:05Z"}`)
		write(t, base+".mod", "module k8s.io/kubernetes\n\ngo "+need+"\n")
	}
	write(t, filepath.Join(proxy, "k8s.io/kubernetes/@v/list"), "v1.37.50\nv1.37.51\n")
	t.Setenv("GOPROXY", "file://"+proxy)
	t.Setenv("GOSUMDB", "off")
	t.Setenv("GOMODCACHE", t.TempDir())
	tools, err := findToolchain(t.Context(), "linux", runtime.GOARCH)
	check(t, err)
	lookUp := func(version string) (upstream, error) {
		return tools.lookUpPatch(t.Context(), patch{"Kubernetes", release.KubernetesModule, version, "v1.37.4"})
	}
	if found, err := lookUp("v1.37.50"); err != nil || found.Time != "2027-01-02T03:04:05Z" {
		t.Errorf("found %+v, error %v", found, err)
	}
	_, err = lookUp("v1.37.51")
	wantError(t, err, "Kubernetes v1.37.51 requires Go 1.99.0 or later")
	_, err = lookUp("v1.37.52")
	wantError(t, err, "does not exist", "; choose a published patch release, such as v1.37.4")
	_, err = CheckBuild(t.Context(), Options{Root: "../..", Dir: t.TempDir(), Kubernetes: "v1.37.50", OS: "linux", Arch: runtime.GOARCH})
	wantError(t, err, "; enable the database (check GOSUMDB, GONOSUMDB and GOPRIVATE), or use Kubernetes v1.37.4, whose checksums are built in")
}

func TestRewriteFollowsThePatchsStagingModulesAndPins(t *testing.T) {
	recipe, source := t.TempDir(), t.TempDir()
	write(t, filepath.Join(recipe, "go.mod"), "module recipe\nrequire k8s.io/kubernetes v1.37.40\nreplace k8s.io/api => k8s.io/api v0.37.40\n")
	write(t, filepath.Join(source, "go.mod"), "module k8s.io/kubernetes\nreplace k8s.io/api => ./staging/api\nreplace k8s.io/added => ./staging/added\n")
	write(t, filepath.Join(source, "hack/unwanted-dependencies.json"), `{"spec":{"pinnedModules":{"example.com/watch":{"version":"v1.9.0"}}}}`)
	check(t, rewriteModule(recipe, upstream{Version: "v1.37.50", Dir: source}))
	got := string(readFile(t, filepath.Join(recipe, "go.mod")))
	for _, want := range []string{"k8s.io/kubernetes v1.37.50", "=> k8s.io/api v0.37.50", "=> k8s.io/added v0.37.50", "=> example.com/watch v1.9.0"} {
		if !strings.Contains(got, want) || strings.Contains(got, ".40") {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}

func TestAllMissingPrerequisitesAreReportedTogether(t *testing.T) {
	l := newLab(t)
	l.options.Arch = map[string]string{"amd64": "arm64", "arm64": "amd64"}[runtime.GOARCH]
	l.release.Components[0].Artifacts[0].Cgo = "libseccomp"
	t.Setenv("PATH", t.TempDir())
	_, err := l.build()
	wantError(t, err, "; install a current Go toolchain from", "; install the emulator: apt-get install qemu-user", "C cross-compiler")
	if entries, err := os.ReadDir(l.options.Dir); err != nil || len(entries) > 0 {
		t.Errorf("the store has %v, error %v", entries, err)
	}
	wantError(t, checkBuildOS("darwin"), "; build the bundle on Linux and import it on this machine (docs/guides/air-gapped.md)")
}

func TestForeignBinariesAreCheckedOrReportedAsUnchecked(t *testing.T) {
	l := newLab(t)
	l.options.Arch = map[string]string{"amd64": "arm64", "arm64": "amd64"}[runtime.GOARCH]
	b := l.mustBuild()
	l.release.Components[0].Artifacts[0].Stamps = nil
	_, err := l.build()
	wantError(t, err, `reports "unstamped"`)
	t.Setenv("PATH", t.TempDir())
	if got := Unchecked(b); len(got) != 1 || !strings.Contains(got[0].Problem, "qemu") {
		t.Errorf("unchecked: %v", got)
	}
}

func TestANewerToolVerifiesAndExtendsABundleWithoutRebuildingIt(t *testing.T) {
	l := newLab(t)
	before := l.mustBuild()
	part := newLab(t).release.Components[0]
	part.Name, part.Part, part.Artifacts = "cloud", "aws", part.Artifacts[:1]
	part.Artifacts[0].Name = "cloud"
	l.release.Components[0].Version, l.release.Components[0].Artifacts[0].Checks[0].Want = "v1.2.4", "v1.2.4"
	l.release.Components = append(l.release.Components, part)
	l.options.With, l.options.Extend = []string{"aws"}, true
	l.built()
	after := l.mustBuild()
	if got := l.built(); !slices.Equal(got, []string{"cloud"}) || mustArtifact(t, after, "fake").SHA256 != mustArtifact(t, before, "fake").SHA256 {
		t.Errorf("compiled %v", got)
	}
	if findings := verify(t.Context(), after, l.release); len(findings) > 0 {
		t.Errorf("findings: %v", findings)
	}
	sbom, err := after.readSBOM()
	if err != nil || len(sbom.Dependencies) != 4 { // the bundle and its three artifacts
		t.Errorf("SBOM dependencies %v, error %v", sbom.Dependencies, err)
	}
	all, err := after.Notices()
	if err != nil || len(all) != 2 || all[0] != notices.MozillaRoots || !strings.Contains(all[1].Text, "The Go Authors") {
		t.Errorf("notices %v, error %v", all, err)
	}
}
