package engine

import (
	"maps"
	"sync"
	"time"

	"clusterctl/provision/event"
)

// tracker reports the progress of a sliding window. A nil tracker reports nothing.
type tracker struct {
	Rollout

	mu       sync.Mutex
	progress event.Progress
	ends     []time.Time // the start of the rollout, and the end of each host
}

func (r Rollout) track(hosts int) *tracker {
	return &tracker{Rollout: r, progress: event.Progress{Total: hosts, Current: map[string]string{}}, ends: []time.Time{time.Now()}}
}

// postpone takes a host back to the queue. The next report shows that.
func (t *tracker) postpone(host string) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.progress.Current, host)
}

// reach reports the stage of a host. An empty stage means that the host is done.
func (t *tracker) reach(host, stage string) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	p := &t.progress
	if p.Current[host] = stage; stage == "" {
		delete(p.Current, host)
		p.Done, t.ends = p.Done+1, append(t.ends, time.Now())
	}
	// The first hosts go one at a time, so only the latest count for the pace.
	if recent := min(p.Done, 3*max(t.Parallel, 1)); recent > 0 {
		pace := t.ends[p.Done].Sub(t.ends[p.Done-recent]).Seconds() / float64(recent)
		p.SecondsLeft = int(max(pace*float64(p.Total-p.Done)-min(pace, time.Since(t.ends[p.Done]).Seconds()), 0))
	}
	report := *p
	report.Current = maps.Clone(p.Current)
	t.Events.Emit(event.Event{Time: time.Now(), Kind: event.Rollout, Phase: t.Phase, Progress: &report})
}
