package faults

import (
	"context"
	"fmt"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/e2e/sandbox"
)

// scenario is a command that a fault interrupts, and the command that follows it.
type scenario struct {
	host  string
	files sandbox.Files // before the first command
	// setUp runs before each machine boots. It may be nil.
	setUp func(*target)

	interrupted, next command
	harmful           bool // the interrupted command fails and rolls back, even without a fault
	onTrial           bool // the host must end up with the whole change or with none of it
}

func (s scenario) boot(t *testing.T) *target {
	h := &target{Machine: sandbox.New(t, s.files), t: t, name: s.host, etcd: &phasetest.FakeEtcd{}}
	h.conn = h.Connect(s.host)
	if s.setUp != nil {
		s.setUp(h)
	}
	h.Boot()
	return h
}

// after returns the scenario on a host where a command has run.
func (s scenario) after(t *testing.T, cmd command) scenario {
	h := s.boot(t)
	must(t, h.run(t.Context(), cmd))
	s.files = h.Files()
	return s
}

// reference is how a scenario goes without a fault.
type reference struct {
	operations             []string
	before, changed, final hostState
}

func (s scenario) reference(t *testing.T) reference {
	h := s.boot(t)
	r := reference{before: h.state()}
	env, _ := h.observe(s.interrupted)
	if err := h.apply(t.Context(), env); (err != nil) != s.harmful {
		t.Fatalf("without a fault, the error is %v", err)
	}
	r.operations, r.changed = h.Operations(), h.state()
	if changes := r.changed.differences(r.before).without(bookkeeping); (len(changes) == 0) != s.harmful {
		t.Fatalf("without a fault, the host has %d changes: %v", len(changes), changes)
	}
	for _, step := range phasetest.StepsOf(h.plan(env)) { // A rollback has removed the new files.
		if f, ok := step.Want.(resource.File); ok {
			r.changed[f.Path] = fmt.Sprint(f.Mode, " ", string(f.Content))
		}
	}
	must(t, h.run(t.Context(), s.next))
	h.requireEmptyPlan(s.next)
	r.final = h.state()
	return r
}

// injectFaults tests each fault at the selected operations of a sample with the period n. The faults start at different operations.
func (s scenario) injectFaults(t *testing.T, n int, selected func(operation int) bool) {
	r := s.reference(t)
	if t.Failed() {
		return
	}
	t.Logf("%d operations", len(r.operations))
	faults := []sandbox.Fault{sandbox.Fail, sandbox.Cut, sandbox.Reboot}
	for i, fault := range faults {
		for at := range r.operations {
			if !selected(at + n - i*n/len(faults)) {
				continue
			}
			t.Run(fmt.Sprintf("%s%03d", fault, at), func(t *testing.T) {
				t.Parallel()
				s.inject(t, r, fault, at)
			})
		}
	}
}

func (s scenario) inject(t *testing.T, r reference, fault sandbox.Fault, at int) {
	h := s.boot(t)
	ctx, kill := context.WithCancel(t.Context())
	defer kill()
	h.Inject(fault, at, kill)
	err := h.run(ctx, s.interrupted)
	h.Recover()
	t.Logf("fault at: %.200s\nthe run returned: %v", h.Operations()[at], err)
	if torn := h.state().differences(r.before, r.changed).without(bookkeeping).without(unitState); len(torn) > 0 {
		t.Errorf("files are neither old nor new: %v", torn)
	}
	if s.onTrial && fault == sandbox.Reboot { // The host recovers without clusterctl.
		h.ExpireTrial()
		s.requireAllOrNothing(h, r)
	}
	env, trial := h.settle(s.next)
	if s.onTrial && (fault != sandbox.Fail || trial != resource.TrialStuck) {
		s.requireAllOrNothing(h, r)
	}
	must(t, h.apply(t.Context(), env))
	h.requireEmptyPlan(s.next)
	if left := h.state().differences(r.final); len(left) > 0 {
		t.Errorf("after the next run, the host differs from one without a fault: %v", left)
	}
}

func (s scenario) requireAllOrNothing(h *target, r reference) {
	now := h.state()
	changes := now.differences(r.before).without(bookkeeping)
	if len(changes) > 0 && (s.harmful || len(now.differences(r.changed).without(bookkeeping)) > 0) {
		h.t.Errorf("the host has kept part of the change: %v", changes)
	}
}
