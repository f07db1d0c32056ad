package bundle

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// TestWhatHostsMustNotGetIsFoundAndBuiltAgain: the advice is "bundle build", so it has to help.
func TestWhatHostsMustNotGetIsFoundAndBuiltAgain(t *testing.T) {
	good, other := newLab(t), newLab(t)
	want := good.mustBuild()
	other.options.Arch = map[string]string{"amd64": "arm64", "arm64": "amd64"}[runtime.GOARCH]
	foreign := other.mustBuild()
	for name, damage := range map[string]func(t *testing.T, l *lab, b *Bundle, a Artifact) error{
		"flipped byte": func(_ *testing.T, _ *lab, b *Bundle, a Artifact) error { return flipByte(b.Path(a)) },
		"truncated":    func(_ *testing.T, _ *lab, b *Bundle, a Artifact) error { return os.Truncate(b.Path(a), 10) },
		"missing":      func(_ *testing.T, _ *lab, b *Bundle, a Artifact) error { return os.Remove(b.Path(a)) },
		"unreadable": func(_ *testing.T, _ *lab, b *Bundle, a Artifact) error {
			return errors.Join(os.Remove(b.Path(a)), os.Symlink(b.Path(a), b.Path(a)))
		},
		"for another machine": func(t *testing.T, l *lab, b *Bundle, a Artifact) error {
			swap(t, l, a, foreign, mustArtifact(t, foreign, a.Name))
			return nil
		},
	} {
		for _, artifact := range []string{"fake", "fake-image"} {
			t.Run(name+" "+artifact, func(t *testing.T) {
				l := good.copyFor(t)
				b := l.mustBuild()
				a := mustArtifact(t, b, artifact)
				check(t, b.Check(a))
				check(t, damage(t, l, b, a))
				b, err := Open(l.options.Dir, b.Kubernetes, b.OS, b.Arch)
				check(t, err)
				err = b.Check(mustArtifact(t, b, artifact))
				if err == nil || !strings.Contains(err.Error(), artifact+" is unusable") {
					t.Errorf("error %v", err)
				}
				b = l.mustBuild()
				if err := b.Check(mustArtifact(t, b, artifact)); err != nil || b.Digest() != want.Digest() {
					t.Errorf("built again: digest %s, want %s, %v", b.Digest(), want.Digest(), err)
				}
			})
		}
	}
}

// swap puts a program or image for another machine in the place of one, with digests that fit everywhere.
func swap(t *testing.T, l *lab, a Artifact, from *Bundle, foreign Artifact) {
	t.Helper()
	data, err := os.ReadFile(from.Path(foreign))
	check(t, err)
	check(t, os.WriteFile(store(l.options.Dir).blob(foreign.SHA256), data, 0o755))
	for _, pattern := range []string{"v*/" + manifestFile, "builds/*.json"} {
		paths, err := filepath.Glob(filepath.Join(l.options.Dir, pattern))
		check(t, err)
		for _, path := range paths {
			text, err := os.ReadFile(path)
			check(t, err)
			old, err := json.Marshal(a.Size)
			check(t, err)
			size, err := json.Marshal(foreign.Size)
			check(t, err)
			changed := strings.ReplaceAll(string(text), a.SHA256, foreign.SHA256)
			if changed != string(text) {
				changed = strings.ReplaceAll(changed, `"size": `+string(old), `"size": `+string(size))
			}
			check(t, os.WriteFile(path, []byte(changed), 0o644))
		}
	}
}

func TestBlobsAreReadAgainOnlyAfterAChange(t *testing.T) {
	l := newLab(t)
	b := l.mustBuild()
	a := mustArtifact(t, b, "fake")
	check(t, flipByte(b.Path(a)))
	if b.Check(a) == nil {
		t.Fatal("a flipped byte is not found")
	}
	mark, _, err := b.mark(a) // as if it had been found right
	check(t, err)
	write(t, b.store.checked(a.SHA256), mark)
	if err := b.Check(a); err != nil {
		t.Errorf("it is read again: %v", err)
	}
	check(t, os.Truncate(b.Path(a), 100))
	if b.Check(a) == nil {
		t.Error("a change after the check is not found")
	}
}

func TestDamagedManifestIsBuiltAgain(t *testing.T) {
	l := newLab(t)
	want := l.mustBuild()
	path := filepath.Join(l.options.Dir, bundleName("v9.9.9", "linux", l.options.Arch), manifestFile)
	good, err := os.ReadFile(path)
	check(t, err)
	for name, text := range map[string]string{"empty": "", "cut": string(good[:len(good)/2]), "older": `{"schema":"v0"}`} {
		check(t, os.WriteFile(path, []byte(text), 0o644))
		_, err := Open(l.options.Dir, "v9.9.9", "linux", l.options.Arch)
		command := "clusterctl bundle build --kubernetes v9.9.9 --arch " + l.options.Arch + " --bundle-dir " + l.options.Dir
		if err == nil || !strings.Contains(err.Error(), "; build the bundle again: "+command) {
			t.Errorf("%s: error %v, want the command %q", name, err, command)
		}
		if got := l.mustBuild(); got.Digest() != want.Digest() {
			t.Errorf("%s: built again it is another bundle", name)
		}
	}
}
