package cli

import (
	"errors"
	"os"
	"testing"
)

func TestSuggestedCommandsNameTheSpecFile(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("my $1.yaml", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	locked := errors.New("SPEC is locked; release it: clusterctl unlock SPEC")
	for path, want := range map[string]string{
		"my $1.yaml": "SPEC is locked; release it: clusterctl unlock 'my $1.yaml'",
		".":          locked.Error(),
		"":           locked.Error(),
	} {
		if got := withSpecPath(locked, path).Error(); got != want {
			t.Errorf("%q: got %q, want %q", path, got, want)
		}
	}
}
