package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
	"clusterctl/provision/static"
)

// measureRollout shows what the protection of workloads costs a cluster without a tenant.
func measureRollout(ctx context.Context, b *bench) ([]row, error) {
	c, err := b.paired(ctx, b.batches, b.runs, func(b *bench, into samples) error { return b.upgrade(ctx, into) })
	return rows(c.relative("upgrade of local-ha.yaml without a tenant", "upgrade", 1)), err
}

const (
	windowWorkers = 50
	windowSize    = 5
	slowEvery     = 10 // every tenth worker is slow
	slowFactor    = 10
	restartTime   = 500 * time.Millisecond // of a worker that is not slow
)

// measureWindow has the engine restart a unit on fake hosts, first in its sliding window and then in the plan's batches.
func measureWindow(ctx context.Context, b *bench) ([]row, error) {
	model, err := b.windowCluster(ctx)
	if err != nil {
		return nil, err
	}
	window, err := restartWorkers(ctx, model, func([]engine.Planned) {})
	if err != nil {
		return nil, err
	}
	batches, err := restartWorkers(ctx, model, fixBatches)
	if err != nil {
		return nil, err
	}
	what := fmt.Sprintf("%d simulated workers, %d at a time, ", windowWorkers, windowSize)
	return []row{
		figure(what+"sliding window", window.Seconds(), "s", 0),
		figure(what+"fixed batches", batches.Seconds(), "s", 0),
		figure("sliding window relative to fixed batches", window.Seconds()/batches.Seconds(), "times", 0.7),
	}, nil
}

// fixBatches makes each batch of a plan wait for the previous one.
func fixBatches(planned []engine.Planned) {
	for _, p := range planned {
		for _, w := range p.Waves {
			for i := range w.Batches {
				w.Batches[i].Rolling = false
			}
		}
	}
}

func (b *bench) windowCluster(ctx context.Context) (*cluster.Model, error) {
	path := filepath.Join(b.work, "window.yaml")
	text := phasetest.SSHSpec(kubernetesVersion, 3, windowWorkers, fmt.Sprintf("  upgradePolicy: {maxUnavailable: %d}\n", windowSize))
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		return nil, err
	}
	s, err := spec.Load(path)
	if err != nil {
		return nil, err
	}
	inv, err := static.Plan(s)
	if err != nil {
		return nil, err
	}
	built, err := b.bundle()
	if err != nil {
		return nil, err
	}
	p, err := inputs.Prepare(ctx, inputs.Sources{Spec: s, Inventory: inv, State: state.Open(path, s.Metadata.Name), Bundle: built, Now: time.Now(), Rand: rand.Reader})
	if err != nil {
		return nil, err
	}
	return p.Cluster, nil
}

// restartWorkers plans a restart on every worker, lets adjust change the plan, and times its application.
func restartWorkers(ctx context.Context, model *cluster.Model, adjust func([]engine.Planned)) (time.Duration, error) {
	var workers []string
	for _, h := range model.Inventory.Workers() {
		workers = append(workers, h.Name)
	}
	healthy := func(_ *engine.Env, h inventory.Host) []health.Condition {
		delay := restartTime
		if (slices.Index(workers, h.Name)+1)%slowEvery == 0 {
			delay *= slowFactor
		}
		return []health.Condition{{Name: "restarted", Host: h.Name, Timeout: time.Minute, Check: func(ctx context.Context) error {
			select {
			case <-time.After(delay):
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		}}}
	}
	planned, err := engine.Plan(model, []engine.Phase{phasetest.Phase("agent", healthy, workers...)}, phasetest.Running("agent", workers...))
	if err != nil {
		return 0, err
	}
	adjust(planned)
	pool := host.NewPool(model.Inventory, func(h inventory.Host) host.Host {
		f := hosttest.NewFake(h.Name)
		f.Handle(phasetest.Operate, "sh")
		return f
	})
	defer func() { _ = pool.Close() }()
	env, err := engine.NewEnv(model, pool, phases.Up())
	if err != nil {
		return 0, err
	}
	began := time.Now()
	err = engine.Apply(ctx, env, planned, windowWorkers, event.Discard, func(_, _, _, _ string) {})
	return time.Since(began), err
}
