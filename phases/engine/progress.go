package engine

import (
	"maps"
	"slices"
	"sync"
	"time"

	"clusterctl/provision/event"
	"clusterctl/provision/inventory"
)

// tracker reports the progress of a sliding window. A nil tracker reports nothing.
type tracker struct {
	Rollout

	mu       sync.Mutex
	progress event.Progress
	began    map[string]time.Time // the hosts in progress
	limits   paceLimits

	workers, others remaining
}

// remaining is the hosts of one kind that are not done.
type remaining struct {
	hosts  map[string]inventory.Host
	rounds int
	took   mean // of the hosts that are done
}

func (r Rollout) track(hosts int) *tracker {
	return &tracker{Rollout: r, progress: event.Progress{Total: hosts, Current: map[string]string{}}, began: map[string]time.Time{},
		workers: remaining{hosts: map[string]inventory.Host{}}, others: remaining{hosts: map[string]inventory.Host{}}}
}

// expect adds hosts to the estimate of the time left.
func (t *tracker) expect(hosts []inventory.Host, limits paceLimits) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, h := range hosts {
		if h.Role == inventory.Worker {
			t.workers.hosts[h.Name] = h
		} else {
			t.others.hosts[h.Name] = h
		}
	}
	t.limits = limits
	t.countRounds()
}

func (t *tracker) countRounds() {
	t.workers.rounds, t.others.rounds = t.limits.pace(slices.Collect(maps.Values(t.workers.hosts))).Rounds, len(t.others.hosts)
}

// postpone takes a host back to the queue. The next report shows that.
func (t *tracker) postpone(host string) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.progress.Current, host)
	delete(t.began, host)
}

// reach reports the stage of a host. An empty stage means that the host is done.
func (t *tracker) reach(host, stage string) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	p := &t.progress
	if _, started := t.began[host]; !started {
		t.began[host] = time.Now()
	}
	if p.Current[host] = stage; stage == "" {
		t.finish(host)
	}
	p.SecondsLeft = int((t.workers.timeLeft(t.began, t.others.took) + t.others.timeLeft(t.began, t.workers.took)).Seconds())
	report := *p
	report.Current = maps.Clone(p.Current)
	t.Events.Emit(event.Event{Time: time.Now(), Kind: event.Rollout, Phase: t.Phase, Progress: &report})
}

func (t *tracker) finish(host string) {
	kind := &t.others
	if _, worker := t.workers.hosts[host]; worker {
		kind = &t.workers
	}
	kind.took = kind.took.with(time.Since(t.began[host]))
	delete(kind.hosts, host)
	delete(t.began, host)
	delete(t.progress.Current, host)
	t.progress.Done++
	t.countRounds()
}

// timeLeft spreads the remaining work over the remaining rounds. Until a host of this kind is done, it uses another mean.
func (r remaining) timeLeft(began map[string]time.Time, other mean) time.Duration {
	if len(r.hosts) == 0 {
		return 0
	}
	each := r.took.value()
	if r.took.count == 0 {
		each = other.value()
	}
	work := each * time.Duration(len(r.hosts))
	for name, start := range began {
		if _, ours := r.hosts[name]; ours {
			work -= min(time.Since(start), each)
		}
	}
	return work / time.Duration(len(r.hosts)) * time.Duration(r.rounds)
}
