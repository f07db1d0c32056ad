package disruption

import (
	"context"
	"iter"
	"maps"
	"slices"
	"time"

	"clusterctl/provision/event"
)

// load reads the records of earlier runs once.
func (g *Guard) load(ctx context.Context, phase string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.records != nil {
		return nil
	}
	g.active, g.unsaved, g.admissions = map[string]*record{}, map[string]bool{}, map[string]context.CancelCauseFunc{}
	return g.retry(ctx, phase, "", func(ctx context.Context) (err error) {
		g.records, err = loadRecords(ctx, g.API())
		return err
	})
}

func (g *Guard) record(name string) *record {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.records[name]
}

// inactive returns the records of nodes that are not being disrupted now, in the order of their names.
func (g *Guard) inactive() iter.Seq2[string, *record] {
	g.mu.Lock()
	defer g.mu.Unlock()
	records := maps.Clone(g.records)
	maps.DeleteFunc(records, func(name string, _ *record) bool { return g.active[name] != nil })
	return func(yield func(string, *record) bool) {
		for _, name := range slices.Sorted(maps.Keys(records)) {
			if !yield(name, records[name]) {
				return
			}
		}
	}
}

// untilFailure returns the context of a node's admission, which ends when another node's disruption fails.
func (g *Guard) untilFailure(ctx context.Context, name string) (_ context.Context, release func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	ctx, cancel := context.WithCancelCause(ctx)
	if g.admissions[name] = cancel; g.failed {
		cancel(errStopped)
	}
	return ctx, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.admissions, name)
		cancel(nil)
	}
}

func (g *Guard) activate(name string, r *record) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.failed {
		return errStopped
	}
	g.records[name], g.active[name] = r, r
	return nil
}

// endedNode is a node that is no longer active, with its last record.
type endedNode struct {
	name   string
	record *record
}

// mark returns the present moment for busy.
func (g *Guard) mark() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.ended)
}

// busy returns the nodes that have been active since a mark, except for one. The caller holds g.mu.
func (g *Guard) busy(since int, except string) map[string]*record {
	out := map[string]*record{}
	for _, n := range g.ended[since:] {
		out[n.name] = n.record
	}
	maps.Copy(out, g.active)
	delete(out, except)
	return out
}

// store sets or deletes a record in memory and in the cluster. The run does not depend on the write, because an
// admission webhook or a full etcd can reject it.
func (g *Guard) store(ctx context.Context, phase, name string, r *record) {
	g.mu.Lock()
	if g.records[name] = r; r == nil {
		delete(g.records, name)
	} else if g.active[name] != nil {
		g.active[name] = r
	}
	g.unsaved[name] = true
	g.mu.Unlock()
	if err := g.writes.Do(func() error { return g.flush(ctx) }); err != nil && ctx.Err() == nil {
		g.Events.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: phase, Host: name, Err: err,
			Text: "cannot save the rollout's progress in ConfigMap kube-system/" + ConfigMap})
	}
}

// flush writes the unsaved records. After a failure, the next call repeats them.
func (g *Guard) flush(ctx context.Context) error {
	g.mu.Lock()
	changed := map[string]*record{}
	for name := range g.unsaved {
		changed[name] = g.records[name]
	}
	clear(g.unsaved)
	g.mu.Unlock()
	if len(changed) == 0 {
		return nil
	}
	err := storeRecords(ctx, g.API(), changed)
	if err != nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		for name := range changed {
			g.unsaved[name] = true
		}
	}
	return err
}
