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
	"clusterctl/provision/event"
	"clusterctl/provision/spec"
)

// TestAccountWithTooFewPublicAddresses: machines that a failed run made stay with their image, though there is a newer one
// when the account has more addresses, and those that it made for a spec that asked for more are reached at theirs.
func TestAccountWithTooFewPublicAddresses(t *testing.T) {
	t.Parallel()
	b := newBench(t, awsCase())
	b.of.settings = strings.Replace(b.of.settings, "ssh: private", "ssh: public", 1)
	fails := func(s *spec.Cluster, host string) {
		t.Helper()
		b.faults(map[string]standin.Fault{"create aws:ec2/eip:Eip::" + host: standin.Fail})
		if _, err := b.Ensure(t.Context(), s, event.Discard); err == nil {
			t.Fatal("there is an address for " + host)
		}
		b.faults(nil)
	}
	fails(b.cluster(1, 1, ""), "dev-web-1")
	if err := os.WriteFile(filepath.Join(b.world.Dir, "newest-image"), []byte(b.of.newest), 0o600); err != nil {
		t.Fatal(err)
	}
	b.ensure(b.cluster(1, 1, ""))

	for range 2 { // what the first one had not begun the second one finishes
		fails(b.cluster(1, 3, ""), "dev-web-3")
	}
	inv, err := b.Ensure(t.Context(), b.cluster(1, 2, ""), event.Discard)
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range inv.Hosts {
		if want := b.thing("aws:ec2/eip:Eip::" + h.Name).Outputs["publicIp"]; h.SSH.Address != want {
			t.Errorf("%s is reached at %s, and its address is %v", h.Name, h.SSH.Address, want)
		}
	}
}

// TestInterruptLetsTheMachineInFlightFinish: Ctrl-C.
func TestInterruptLetsTheMachineInFlightFinish(t *testing.T) {
	b := newBench(t, awsCase())
	s := b.cluster(1, 1, "")
	b.faults(map[string]standin.Fault{"create dev-web-1": standin.Slow})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { _, err := b.Ensure(ctx, s, event.Discard); done <- err }()
	b.started("create "+b.of.machine+" dev-web-1", done)
	cancel()
	b.release()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	state, err := b.engine(s).State(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if len(state.Pending) > 0 || !slices.ContainsFunc(state.Things, func(th engine.Thing) bool { return th.Name == "dev-web-1" && th.Type == b.of.machine }) {
		t.Errorf("pending %v; the machine in flight is not in the state", state.Pending)
	}
	b.faults(nil)
	b.ensure(s)
	b.wantMachines("dev-cp-1", "dev-web-1")
}
