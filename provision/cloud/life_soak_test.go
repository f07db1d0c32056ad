//go:build soak

package cloud

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/standin"
	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/event"
)

// TestLifeOfACluster is on AWS. The other clouds have the same before a release.
func TestLifeOfACluster(t *testing.T) {
	t.Parallel()
	life(t, newBench(t, awsCase()))
}

// Case 33: the engine is killed while a machine is being made.
func TestKilledEngine(t *testing.T) {
	b := newBench(t, awsCase())
	s := b.cluster(1, 1, "")
	b.faults(map[string]standin.Fault{"create dev-web-1": standin.Slow})
	done := make(chan error)
	go func() { _, err := b.Ensure(context.WithoutCancel(t.Context()), s, event.Discard); done <- err }()
	b.started("create "+b.of.machine+" dev-web-1", done)

	// Two at once: the second is refused while the first lives.
	_, err := b.Ensure(t.Context(), s, event.Discard)
	if locked, ok := errors.AsType[*engine.LockedError](err); !ok || locked.ExitCode() != 5 {
		t.Errorf("a second run: %v", err)
	}

	kill(t, b.lockOwner())
	if err := <-done; err == nil {
		t.Error("the engine was killed and nobody minded")
	}
	b.release() // the plugin lives on, and the cloud makes the machine
	b.faults(nil)
	b.waitFor("dev-web-1")

	var warned []string
	_, err = b.Ensure(t.Context(), s, event.Func(func(e event.Event) {
		if e.Kind == event.Warning {
			warned = append(warned, e.Text)
		}
	}))
	if err != nil {
		t.Fatal(err)
	}
	b.wantMachines("dev-cp-1", "dev-web-1")
	if !slices.ContainsFunc(warned, func(w string) bool { return strings.Contains(w, "dev-web-1") }) {
		t.Errorf("nobody was told of the machine in doubt: %q", warned)
	}
}

// Case 33: what is wrong with the state is said, and never leads to a second cluster.
func TestStateThatCannotBeTrusted(t *testing.T) {
	t.Parallel()
	b := newBench(t, awsCase())
	s := b.cluster(1, 1, "")
	b.ensure(s)
	before := b.machines()
	path := filepath.Join(b.dir, "state", "pulumi", "passphrase")
	right, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for name, spoil := range map[string]func() error{
		"wrong": func() error { return os.WriteFile(path, []byte("wrong"), 0o600) },
		"empty": func() error { return os.WriteFile(path, nil, 0o600) },
		"gone":  func() error { return os.Remove(path) },
	} {
		if err := spoil(); err != nil {
			t.Fatal(err)
		}
		for verb, run := range map[string]func() error{
			"plan": func() error { _, err := b.Preview(t.Context(), s); return err },
			"up":   func() error { _, err := b.Ensure(t.Context(), b.cluster(1, 2, ""), event.Discard); return err },
			"down": func() error { return b.Destroy(t.Context(), s, event.Discard) },
		} {
			if _, ok := errors.AsType[*engine.PassphraseError](run()); !ok {
				t.Errorf("%s passphrase, %s: not refused", name, verb)
			}
		}
	}
	b.wantMachines(before...)
	if err := os.WriteFile(path, right, 0o600); err != nil {
		t.Fatal(err)
	}
	if plan := b.changes(s); len(plan) > 0 {
		t.Errorf("plan with the right passphrase again: %q", plan)
	}

	if err := os.RemoveAll(filepath.Join(b.dir, "state", "pulumi")); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		_, err = b.Ensure(t.Context(), s, event.Discard)
		if lost, ok := errors.AsType[*layout.StrangersError](err); !ok || len(lost.IDs) != len(before) || lost.ExitCode() != 3 {
			t.Errorf("machines without a state: %v", err)
		}
	}
	b.wantMachines(before...)
}
