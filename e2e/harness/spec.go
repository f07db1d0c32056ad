package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// Write replaces the spec file.
func (c *Cluster) Write(t *testing.T, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(c.Spec), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(c.Spec, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// Edit replaces a part of the spec file.
func (c *Cluster) Edit(t *testing.T, from, to string) {
	t.Helper()
	text, err := os.ReadFile(c.Spec)
	if err != nil {
		t.Fatal(err)
	}
	c.Write(t, Replace(t, string(text), from, to))
}

// Increment adds one to the number behind a text in the spec file, so that there is something to roll out, and returns it.
func (c *Cluster) Increment(t *testing.T, before string) int {
	t.Helper()
	text, err := os.ReadFile(c.Spec)
	if err != nil {
		t.Fatal(err)
	}
	_, after, _ := strings.Cut(string(text), before)
	var n int
	if _, err := fmt.Sscanf(after, "%d", &n); err != nil {
		t.Fatalf("no number behind %q in the spec: %v", before, err)
	}
	c.Write(t, Replace(t, string(text), before+strconv.Itoa(n), before+strconv.Itoa(n+1)))
	return n + 1
}

// Replace is strings.Replace of something that must be there once.
func Replace(t *testing.T, text, from, to string) string {
	t.Helper()
	if n := strings.Count(text, from); n != 1 {
		t.Fatalf("%q is in the text %d times, want once:\n%s", from, n, text)
	}
	return strings.Replace(text, from, to, 1)
}

// Manifest is the path of a manifest of the tests.
func Manifest(t *testing.T, name string) string {
	t.Helper()
	path, err := filepath.Abs(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return path
}
