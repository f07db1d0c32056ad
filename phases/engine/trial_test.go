package engine_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/host"
)

// timedHost plays the commands of a trial. Its timer expires 90 seconds after the last renewal.
type timedHost struct {
	locksOut bool // the change makes sudo fail

	mu       sync.Mutex
	commands []string
	deadline time.Time
	changed  bool
	record   string
}

func (h *timedHost) hasChange() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.changed && !h.deadline.IsZero() && time.Now().After(h.deadline) {
		h.changed, h.record = false, "rolled-back\tnoon\tchange"
	}
	return h.changed
}

func (h *timedHost) run(ctx context.Context, c host.Cmd) (host.Result, error) {
	if h.hasChange() && h.locksOut {
		return host.Result{}, &host.UnreachableError{Host: "worker-1", Err: host.ErrPrivilege}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case c.Args[0] == "true":
		return host.Result{}, nil
	case c.Args[3] != "trial":
		h.changed = h.changed || c.Stdout != nil // Only the steps report their progress.
		return phasetest.Operate(ctx, c)
	}
	switch h.commands = append(h.commands, c.Args[4]); c.Args[4] {
	case "arm", "renew":
		h.deadline = time.Now().Add(90 * time.Second)
	case "confirm":
		h.deadline = time.Time{}
	case "abort":
		h.changed, h.record = false, "rolled-back\tnoon\tchange"
	case "state":
		return host.Result{Stdout: []byte(h.record)}, nil
	}
	return host.Result{}, nil
}

func TestTrialKeepsOnlyAChangeThatPassesItsProof(t *testing.T) {
	for name, c := range map[string]struct {
		locksOut bool
		broken   time.Duration // how long the proof fails after the change
		commands string
		says     string
	}{
		"harmless": {commands: "arm confirm"},
		"slow":     {broken: 3 * time.Minute, commands: "arm renew confirm"},
		"harmful":  {broken: time.Hour, commands: "arm renew abort state acknowledge", says: "no pod starts"},
		"lockout":  {locksOut: true, commands: "arm abort state acknowledge", says: "no root privilege"},
	} {
		t.Run(name, func(t *testing.T) {
			s := phasetest.NewStage(t)
			first, second := &timedHost{locksOut: c.locksOut}, &timedHost{}
			for _, program := range []string{"sh", "true"} {
				s.Fakes["worker-1"].Handle(first.run, program)
				s.Fakes["worker-2"].Handle(second.run, program)
			}
			s.Env.Cluster.Running = phasetest.Runs(s.Env.Cluster)
			var began time.Time
			s.Env.Tester = phasetest.Tester(func(name string) error {
				if began.IsZero() {
					began = time.Now()
				}
				if name == "worker-1" && first.hasChange() && time.Since(began) < c.broken {
					return errors.New("no pod starts")
				}
				return nil
			})
			wave := engine.Wave{Guarded: true}
			for _, worker := range phasetest.Workers {
				wave.Resources = append(wave.Resources, resource.Sysctl{Host: worker, Name: "a.b", Value: "1", Setting: &resource.Setting{}})
			}
			phase := engine.Phase{Name: "os", Waves: func(*cluster.Model) ([]engine.Wave, error) { return []engine.Wave{wave}, nil }}
			planned := phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{phase}, nil)
			synctest.Test(t, func(t *testing.T) {
				err := s.Run(t.Context(), planned)
				if kept := c.says == ""; (err == nil) != kept || first.hasChange() != kept || second.hasChange() != kept {
					t.Fatalf("error %v; the hosts have the change: %t, %t", err, first.hasChange(), second.hasChange())
				}
				if err != nil && (!engine.Recovered(err) || host.IsTransport(err) || !strings.Contains(err.Error(), c.says)) {
					t.Errorf("got the error %v", err)
				}
				if got := strings.Join(slices.Compact(first.commands), " "); got != c.commands {
					t.Errorf("got the commands %q, want %q", got, c.commands)
				}
			})
		})
	}
}

func TestProofRollsBackTheFirstNodeOfAnUpdate(t *testing.T) {
	s := phasetest.NewStage(t)
	ops := operations("worker-1", s, func(string) error { return nil })
	s.Fakes["worker-1"].Handle(func(context.Context, host.Cmd) (host.Result, error) { return host.Result{}, nil }, "true")
	s.Env.Tester = phasetest.Tester(func(string) error {
		if !slices.Contains(*ops, "restore\tkubelet.service") {
			return errors.New("no pod starts")
		}
		return nil
	})
	phase := phasetest.Phase("kubelet", nil, phasetest.Workers...)
	planned := phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{phase}, phasetest.Running("kubelet", phasetest.Workers...))
	planned[0].Waves[0].Wave.DisruptsNodes = true
	synctest.Test(t, func(t *testing.T) {
		err := s.Run(t.Context(), planned)
		if err == nil || !strings.Contains(err.Error(), "no pod starts") || !strings.Contains(err.Error(), "worker-1 was rolled back and is healthy again") {
			t.Errorf("got the error %v", err)
		}
	})
	if paths := s.Fakes["worker-2"].Paths(); len(paths) != 0 {
		t.Errorf("the next host got %v", paths)
	}
}

func TestTrialOnAnotherHostBlocksADisruption(t *testing.T) {
	s := phasetest.NewStage(t)
	s.Env.Tester = phasetest.Tester(func(string) error { return nil })
	planned := phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{phasetest.Phase("kubelet", nil, "worker-1")}, phasetest.Running("kubelet", "worker-1"))
	s.Env.Cluster.Hosts = map[string]cluster.HostStatus{"worker-2": {OnTrial: true}}
	if err := s.Run(t.Context(), planned); err == nil || !strings.Contains(err.Error(), "on trial on worker-2") || len(s.Fakes["worker-1"].Paths()) > 0 {
		t.Errorf("error %v, files %q", err, s.Fakes["worker-1"].Paths())
	}
}
