package cli

import (
	"path/filepath"
	"testing"
)

func TestOlderCheckoutLacksTheAppliedCommit(t *testing.T) {
	file := filepath.Join(t.TempDir(), "cluster.yaml")
	git := func(args ...string) string {
		out, err := gitBeside(t.Context(), file, append([]string{"-c", "user.name=test", "-c", "user.email=test@example.com"}, args...)...)
		if err != nil {
			t.Fatal(args, err)
		}
		return out
	}
	git("init")
	git("commit", "--allow-empty", "--message=first")
	first := git("rev-parse", "HEAD")
	git("commit", "--allow-empty", "--message=second")
	second := git("rev-parse", "HEAD")
	if lacksCommit(t.Context(), file, first) || lacksCommit(t.Context(), file, second) {
		t.Error("a current checkout lacks a commit")
	}
	git("checkout", first)
	if !lacksCommit(t.Context(), file, second) || !lacksCommit(t.Context(), file, "0123456789012345678901234567890123456789") {
		t.Error("an older checkout has a newer commit")
	}
}
