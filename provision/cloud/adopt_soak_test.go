//go:build soak

package cloud

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/e2e/standin"
	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
)

// saveState returns a function that restores the current Pulumi state.
func (b *bench) saveState() (restore func()) {
	path := filepath.Join(b.dir, "state", "pulumi", "state", ".pulumi", "stacks", "clusterctl", "dev.json")
	data, err := os.ReadFile(path)
	wantError(b.t, err, "")
	return func() { wantError(b.t, os.WriteFile(path, data, 0o600), "") }
}

// wantNoCalls fails if the cloud performed one of the operations on a machine.
func (b *bench) wantNoCalls(operations ...string) {
	b.t.Helper()
	calls, err := b.world.Calls()
	wantError(b.t, err, "")
	for _, call := range calls {
		if words := strings.Fields(call); slices.Contains(operations, words[0]) && words[1] == b.of.machine {
			b.t.Errorf("the cloud received: %s", call)
		}
	}
}

func TestAdoptionOnVSphereKeepsDisks(t *testing.T) {
	t.Parallel()
	b := newBench(t, vsphereCase())
	b.ensure(b.cluster(1, 1, ""))
	restore, s := b.saveState(), b.cluster(1, 2, "")
	b.ensure(s)
	restore()
	vm := b.thing("::dev-web-2")
	vm.Inputs["disks"] = append(vm.Inputs["disks"].([]any), map[string]any{"path": "pvc-1.vmdk", "unitNumber": 1, "size": 5})
	wantError(t, b.world.Put(vm), "")

	resized := b.cluster(1, 2, "workers: {cpus: 8}")
	if _, err := b.Ensure(t.Context(), resized, event.Discard); !errors.As(err, new(*remedy.RefusedError)) || !strings.Contains(err.Error(), "dev-web-2 (numCpus 2 -> 8)") {
		t.Errorf("an adoption that would stop the VM: %v", err)
	}
	if plan := b.changes(s); !slices.Equal(plan, []string{"adopt host dev-web-2"}) {
		t.Errorf("plan: %q", plan)
	}
	b.ensure(s)
	if plan := b.changes(s); len(plan) > 0 || b.ids()["dev-web-2"] != vm.ID {
		t.Errorf("plan after the adoption: %q", plan)
	}

	restore()
	wantError(t, b.Discard(t.Context(), resized, "dev-web-2", event.Discard), "")
	b.wantMachines("dev-cp-1", "dev-web-1")
	b.wantNoCalls(standin.DestroyDisk, "update")
}

func TestReadBackDifferencesNeverBlockUp(t *testing.T) {
	t.Parallel()
	b := newBench(t, awsCase())
	s := b.cluster(1, 1, "")
	b.ensure(s)
	before := b.ids()
	b.faults(map[string]standin.Fault{"diff " + b.of.machine + "::dev-cp-1": standin.Immutable, "diff " + b.of.machine + "::dev-web-1": standin.Normalized})
	if plan := b.changes(s); len(plan) > 0 || len(b.Notes()) != 2 {
		t.Errorf("plan %q, notes %q", plan, b.Notes())
	}
	b.ensure(b.cluster(1, 2, ""))
	b.wantMachines("dev-cp-1", "dev-web-1", "dev-web-2")
	after := b.ids()
	if delete(after, "dev-web-2"); !maps.Equal(before, after) {
		t.Errorf("the hosts were %v and are %v", before, after)
	}
	b.wantNoCalls("update", "delete")
}
