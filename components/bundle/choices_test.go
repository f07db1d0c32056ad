package bundle

import (
	"archive/zip"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"clusterctl/components/release"
)

// newPatchLab returns a lab whose component prints the versions of its upstream module and of a library. A directory is
// the module proxy. The checksum database is not contacted, because the recipe's go.sum has every version.
func newPatchLab(t *testing.T) *lab {
	t.Helper()
	l, proxy := newLab(t), t.TempDir()
	recipe := filepath.Join(l.options.Root, "components/fake/build/1")
	t.Setenv("GOPROXY", "file://"+proxy)
	write(t, filepath.Join(recipe, "go.mod"), "module fake\n\ngo 1.26.0\n\nrequire (\n\tpatch.test/app v1.2.3\n\tpatch.test/lib v1.0.0\n)\n")
	write(t, filepath.Join(recipe, "main.go"), `package main
import ("os"; "patch.test/app"; "patch.test/lib")
func main() { os.Stdout.WriteString("fake " + app.Version + " " + lib.Version + "\n") }`)
	for name, versions := range map[string][]string{"app": {"v1.2.2", "v1.2.3", "v1.2.4", "v1.2.5"}, "lib": {"v1.0.0", "v1.1.0"}} {
		for _, version := range versions {
			module, base := "patch.test/"+name, filepath.Join(proxy, "patch.test", name, "@v", version)
			var archive bytes.Buffer
			files := zip.NewWriter(&archive)
			for _, f := range [][2]string{{"go.mod", "module " + module + "\n"}, {"v.go", "package " + name + "\nconst Version = \"" + version + "\"\n"}} {
				w, err := files.Create(module + "@" + version + "/" + f[0])
				check(t, err)
				_, err = w.Write([]byte(f[1]))
				check(t, err)
			}
			check(t, files.Close())
			write(t, base+".zip", archive.String())
			write(t, base+".mod", "module "+module+"\n")
			write(t, base+".info", `{"Version":"`+version+`"}`)
			download := exec.CommandContext(t.Context(), "go", "mod", "download", "-json", module+"@"+version)
			download.Dir, download.Env = recipe, append(os.Environ(), "GONOSUMDB=patch.test")
			out, err := download.Output()
			check(t, err)
			var sums struct{ Sum, GoModSum string }
			decode(t, out, &sums)
			old, _ := os.ReadFile(filepath.Join(recipe, "go.sum"))
			write(t, filepath.Join(recipe, "go.sum"), string(old)+module+" "+version+" "+sums.Sum+"\n"+module+" "+version+"/go.mod "+sums.GoModSum+"\n")
		}
	}
	c := &l.release.Components[0]
	c.Module = "patch.test/app"
	for i := range c.Artifacts {
		c.Artifacts[i].Stamps, c.Artifacts[i].Checks = nil, []release.Check{{Args: []string{"fake"}, Pattern: `^fake (\S+) `, Want: "v1.2.3"}}
	}
	return l
}

func TestChosenVersionsAreBuiltRecordedAndKept(t *testing.T) {
	l := newPatchLab(t)
	build := func(component, library, want string) *Bundle {
		t.Helper()
		l.options.Components, l.options.Libraries = map[string]string{}, map[string]string{}
		if component != "" {
			l.options.Components["fake"] = component
		}
		if library != "" {
			l.options.Libraries["patch.test/lib"] = library
		}
		b := l.mustBuild()
		if out, err := exec.CommandContext(t.Context(), b.Path(mustArtifact(t, b, "fake"))).Output(); err != nil || string(out) != "fake "+want+"\n" {
			t.Fatalf("the binary prints %q, error %v; want %q", out, err, want)
		}
		if findings := verify(t.Context(), b, l.release); len(findings) > 0 {
			t.Errorf("findings: %v", findings)
		}
		return b
	}
	pinned := build("", "", "v1.2.3 v1.0.0")
	chosen := build("1.2.4", "v1.1.0", "v1.2.4 v1.1.0")
	_, sbom, err := chosen.Files()
	check(t, err)
	for _, want := range []string{`"fake=v1.2.4"`, `"patch.test/lib=v1.1.0"`, "pkg:golang/patch.test/lib@v1.1.0", "registry.example/fake:v1.2.4"} {
		if !strings.Contains(string(sbom), want) {
			t.Errorf("the SBOM lacks %s", want)
		}
	}
	if program, err := chosen.Program(mustArtifact(t, chosen, "fake-image")); err != nil || sha256Hex(program) != mustArtifact(t, chosen, "fake").SHA256 {
		t.Errorf("the image has another binary, error %v", err)
	}
	if build("", "", "v1.2.4 v1.1.0").Digest() != chosen.Digest() {
		t.Error("a rebuild changed the bundle")
	}

	l.release.Kubernetes = "v9.9.10"
	build("", "", "v1.2.4 v1.1.0") // A new bundle inherits the fixes.
	build("v1.2.2", Pinned, "v1.2.2 v1.0.0")
	build("", "", "v1.2.2 v1.0.0")

	l.release.Kubernetes = "v9.9.9"
	if build(Pinned, Pinned, "v1.2.3 v1.0.0").Digest() != pinned.Digest() {
		t.Error("the bundle is not the pinned one again")
	}
	l.release.Kubernetes = "v9.9.11"
	build("", "", "v1.2.3 v1.0.0") // It does not inherit a downgrade.
}

func TestChosenPatchEndsWhenThePinOvertakesIt(t *testing.T) {
	l := newPatchLab(t)
	l.options.Components = map[string]string{"fake": "v1.2.4"}
	l.mustBuild()
	goMod := filepath.Join(l.options.Root, "components/fake/build/1/go.mod")
	write(t, goMod, strings.Replace(string(readFile(t, goMod)), "v1.2.3", "v1.2.5", 1))
	var warnings []string
	l.release.Components[0], l.options.Components = l.release.Components[0].At("v1.2.5"), nil
	l.options.Warn = func(text string) { warnings = append(warnings, text) }
	if got := l.mustBuild().Components[0]; got != (Component{Name: "fake", Version: "v1.2.5"}) || len(warnings) == 0 || !strings.Contains(warnings[0], "fake v1.2.4 is replaced by v1.2.5") {
		t.Errorf("component %+v, warnings %q", got, warnings)
	}
}

func TestInvalidChoicesAreRefusedBeforeAnythingIsWritten(t *testing.T) {
	t.Setenv("GOPROXY", "file://"+t.TempDir())
	for choice, want := range map[string]string{
		"contanerd=v2.4.1":                      `unknown component "contanerd": valid components are etcd,`,
		"balancer=v1.0.1":                       "unknown component",
		"kubernetes=v1.37.1":                    "; select a Kubernetes patch with --kubernetes",
		"traefik=v3.7.1":                        "; add the part that has it: --with ingress",
		"runc=latest":                           "expected a full version",
		"runc=v1.5":                             "expected a full version",
		"runc=v1.5.4":                           "only patches of the same minor version",
		"runc=v1.6.999":                         "the runc version v1.6.999 does not exist",
		"etcd=v3.7.0":                           "cannot downgrade etcd",
		"golang.org/x/net=master":               "invalid library",
		"golang.org/x/net=v0.999.0":             "; to list its versions: go list -m -versions golang.org/x/net",
		"example.com/unused=v1.0.0":             "no component of the bundle has example.com/unused",
		"github.com/coredns/coredns=v1.15.1":    "; select its patch with --component coredns=v1.15.1",
		"github.com/containerd/containerd=v2.4": "invalid library",
	} {
		o := Options{Root: "../..", Dir: t.TempDir(), Kubernetes: release.Supported()[0], OS: "linux", Arch: runtime.GOARCH}
		if name, version, _ := strings.Cut(choice, "="); strings.Contains(name, "/") {
			o.Libraries = map[string]string{name: version}
		} else {
			o.Components = map[string]string{name: version}
		}
		_, err := Build(t.Context(), o)
		wantError(t, err, want)
		if entries, err := os.ReadDir(o.Dir); err != nil || len(entries) > 0 {
			t.Errorf("%s: the store has %v, error %v", choice, entries, err)
		}
	}
}
