//go:build soak

package cloud

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/standin"
	"clusterctl/provision"
	"clusterctl/provision/event"
	"clusterctl/provision/spec"
)

// down: case 35 c. One that the cloud refuses something, and one that is killed, name what is
// left; the next one ends with nothing left.
func down(t *testing.T, b *bench) {
	s := b.cluster(1, 1, "")
	b.ensure(s)
	web := "machine dev-web-1 (" + b.ids()["dev-web-1"] + ")"

	// From here on nobody can log in to the hosts any more, which only down does not need.
	if err := os.Remove(filepath.Join(b.sshDir(), "id_ed25519")); err != nil {
		t.Fatal(err)
	}
	if _, err := b.Preview(t.Context(), s); err == nil || !strings.Contains(err.Error(), "it is required to log in to the hosts") {
		t.Errorf("a plan without the login key: %v", err)
	}
	isWeb := func(c provision.Change) bool { return c.Kind == "host" && c.Name == "dev-web-1" }
	if gone, err := b.Removals(t.Context(), s); err != nil || !slices.ContainsFunc(gone, isWeb) {
		t.Errorf("down would remove %v, error %v", gone, err)
	}

	b.faults(map[string]standin.Fault{"delete dev-web-1": standin.Fail})
	left := b.left(s)
	if !slices.Contains(left.Left, web) || !strings.Contains(left.Error(), "dev-web-1: ") || !strings.Contains(left.Error(), "run \"down\" again") {
		t.Errorf("after the fault: %v, want %s", left, web)
	}
	if got := b.machines(); !slices.Contains(got, "dev-web-1") {
		t.Errorf("the cloud has %v", got)
	}

	b.faults(map[string]standin.Fault{"delete dev-web-1": standin.Killed})
	if left := b.left(s); !strings.Contains(left.Error(), "killed") || len(left.Left) == 0 {
		t.Errorf("after it was killed: %v", left)
	}
	b.faults(nil)
	if err := b.Destroy(t.Context(), s, event.Discard); err != nil {
		t.Fatal(err)
	}
	b.wantNothing()
	if state, err := b.engine(s).State(t.Context()); err != nil || state.Exists {
		t.Errorf("the state is still there: %v", err)
	}
}

// left is what a down that must fail names.
func (b *bench) left(s *spec.Cluster) *LeftError {
	b.t.Helper()
	err := b.Destroy(b.t.Context(), s, event.Discard)
	left, ok := errors.AsType[*LeftError](err)
	if !ok {
		b.t.Fatalf("got %v, want what is left", err)
	}
	return left
}
