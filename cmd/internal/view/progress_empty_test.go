package view

import (
	"testing"
	"time"

	"clusterctl/provision/event"
)

func TestLiveProgressOmitsEmptyPhases(t *testing.T) {
	for took, want := range map[time.Duration]string{time.Millisecond: "", 2 * time.Second: "✓ verify done in 2.0s\n"} {
		var p liveProgress
		end := event.Event{Kind: event.PhaseEnd, Phase: "verify", Took: took}
		phase, started := p.work.apply(end)
		if got := p.permanent(end, phase, started); got != want {
			t.Errorf("after %v: got %q, want %q", took, got, want)
		}
	}
}
