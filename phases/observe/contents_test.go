package observe

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/provision/host/hosttest"
)

func TestContentsReadsOnlySmallRegularFiles(t *testing.T) {
	dir := t.TempDir()
	files := map[string]string{"a b": "no final newline", "empty": "", "large": strings.Repeat("x", 300<<10), "target": "secret\n", "last": "a\nb\n"}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("target", filepath.Join(dir, "link")); err != nil {
		t.Fatal(err)
	}
	var paths []string
	for _, name := range []string{"a b", "missing", "empty", "large", "link", ".", "last"} {
		paths = append(paths, filepath.Join(dir, name))
	}
	h := hosttest.Rooted(t, "h", nil)
	got := Contents(t.Context(), h, paths)
	for name, want := range map[string]bool{"a b": true, "empty": true, "last": true, "large": false, "target": false} {
		if _, read := got[resource.Sum([]byte(files[name]))]; read != want {
			t.Errorf("%s was read: %t", name, read)
		}
	}
	if n := len(h.Commands()); n != 1 {
		t.Errorf("%d round trips", n)
	}
}
