//go:build soak

package bundle

import (
	"archive/zip"
	"bytes"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"

	"clusterctl/components/release"
)

//suite:make arm64-compiler package-qemu-user
func TestRuncAndPauseBuildForARM64(t *testing.T) {
	r, err := release.For(release.Supported()[0])
	check(t, err)
	r.Components = slices.DeleteFunc(r.Components, func(c release.Component) bool { return c.Name != "runc" && c.Name != "pause" })
	o := Options{Root: "../..", Dir: t.TempDir(), OS: "linux", Arch: "arm64"}
	if _, err := newBuilder(t.Context(), r, o); err != nil {
		t.Skip(err)
	}
	b, err := build(t.Context(), r, o)
	check(t, err)
	if problems := append(verify(t.Context(), b, r), Unchecked(b)...); len(problems) > 0 {
		t.Error(problems)
	}
}

// TestOtherPatchesAndTheOldestMinorResolve downloads sources, but compiles nothing.
func TestOtherPatchesAndTheOldestMinorResolve(t *testing.T) {
	for version, parts := range map[string][]string{"v1.37.2": {release.Conformance}, release.Supported()[2]: {release.Conformance, release.AWS}} {
		r, err := release.For(version)
		check(t, err)
		b, err := newBuilder(t.Context(), r, Options{Root: "../..", Dir: t.TempDir(), OS: "linux", Arch: runtime.GOARCH, With: parts})
		check(t, err)
		for _, c := range b.release.Components {
			if !strings.HasPrefix(c.Module, "k8s.io/") {
				continue
			}
			dir := b.recipe(c)
			if b.unpinned(c) {
				dir, err = b.retarget(t.Context(), c, nil, dir)
				check(t, err)
			}
			args := []string{"list", "-deps", "-f", "{{.Dir}}"}
			for _, a := range c.Artifacts {
				args = append(args, a.Package)
			}
			sources, err := b.tools.run(t.Context(), dir, args...)
			check(t, err)
			for _, want := range []string{c.Module + "@" + c.Version, "k8s.io/client-go@v0" + strings.TrimPrefix(version, "v1")} {
				if !strings.Contains(string(sources), want+"/") {
					t.Errorf("%s of %s is not built from %s", c.Name, version, want)
				}
			}
		}
	}
}

//suite:make arm64-compiler package-qemu-user
func TestNetfilterToolsForARM64Run(t *testing.T) {
	qemu, err := emulator("linux", "arm64")
	if enabled, _ := exec.CommandContext(t.Context(), "dpkg", "--print-foreign-architectures").Output(); err != nil || !bytes.Contains(enabled, []byte("arm64")) {
		t.Skip("requires qemu-user and dpkg --add-architecture arm64")
	}
	p, err := toolchain{goarch: "arm64"}.payload(t.Context(), *release.Netfilter().Artifacts[0].Payload)
	if err != nil {
		t.Fatal(err)
	}
	archive, err := zip.NewReader(bytes.NewReader(p.archive), int64(len(p.archive)))
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	if err := os.CopyFS(".", archive); err != nil {
		t.Fatal(err)
	}
	for _, tool := range []string{"nft", "xtables-nft-multi", "ipset"} { // qemu-user has no netfilter sockets, so only link them
		out, err := exec.CommandContext(t.Context(), qemu, "lib/ld.so", "--library-path", "lib", "--list", "bin/"+tool).CombinedOutput()
		if err != nil || !bytes.Contains(out, []byte("=> lib/libmnl")) || bytes.Contains(out, []byte("=> /")) {
			t.Errorf("%s: %v\n%s", tool, err, out)
		}
	}
}
