package notices

import (
	"errors"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
)

func TestNoticesCoverTheMainModuleReplacementsAndForks(t *testing.T) {
	cache := t.TempDir()
	t.Setenv("GOMODCACHE", cache)
	for name, text := range map[string]string{
		"!app@v1.0.0/NOTICE": "app notice", "!app@v1.0.0/forked/LICENSE.txt": "fork licence", "!app@v1.0.0/license.go": "source code",
		"lib@v1.1.0/COPYING": "lib licence", "bare@v1.0.0/a.go": "source code",
	} {
		path := filepath.Join(cache, "example.com", name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	all, err := OfBinary(t.Context(), "local", &debug.BuildInfo{Main: debug.Module{Path: "example.com/App", Version: "v1.0.0", Sum: "h1:"}, Deps: []*debug.Module{
		{Path: "example.com/lib", Version: "v0.0.0", Replace: &debug.Module{Path: "example.com/lib", Version: "v1.1.0", Sum: "h1:"}},
		{Path: "example.com/bare", Version: "v1.0.0", Sum: "h1:"},
	}})
	got := Render(all)
	for _, want := range []string{"app notice", "fork licence", "lib licence", "example.com/bare v1.0.0\n\n" + notFound} {
		if err != nil || !strings.Contains(got, want) || strings.Contains(got, "source code\n") {
			t.Errorf("error %v; want %q in:\n%s", err, want, got)
		}
	}
}
