package view

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"clusterctl/provision/event"
)

// roll records the progress of a rolling change. A host that has reached another stage no longer waits.
func (p *phaseWork) roll(next *event.Progress) {
	for host, stage := range cmp.Or(p.rollout, next).Current {
		if next.Current[host] != stage {
			p.calm(host)
		}
	}
	p.rollout = next
}

// rolloutLines describes a rolling change that is in progress.
func (p *phaseWork) rolloutLines() []string {
	r := p.rollout
	if r == nil || r.Done == r.Total {
		return nil
	}
	out := []string{fmt.Sprintf("%d of %d hosts done", r.Done, r.Total)}
	if r.SecondsLeft > 0 {
		out[0] += ", about " + wholeSeconds(time.Duration(r.SecondsLeft)*time.Second) + " left"
	}
	for _, same := range fold(slices.Sorted(maps.Keys(r.Current)), func(a, b string) bool { return r.Current[a] == r.Current[b] }) {
		out = append(out, hostNames(same)+": "+r.Current[same[0]])
	}
	return out
}
