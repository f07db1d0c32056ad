package engine

import (
	"testing"

	"clusterctl/phases/plan"
	"clusterctl/provision/inventory"
)

func TestWorkersThatAreDownCountAsUnavailable(t *testing.T) {
	workers := func(names ...string) (out []inventory.Host) {
		for _, name := range names {
			out = append(out, inventory.Host{Name: name, Role: inventory.Worker})
		}
		return out
	}
	for _, tt := range []struct {
		down []string
		want int
	}{{nil, 2}, {[]string{"x"}, 1}, {[]string{"x", "y"}, 0}, {[]string{"a", "x", "y"}, 1}} {
		away := &workersAway{}
		for _, h := range workers("a", "b", "c") {
			away.claim(plan.Limits{Shared: 2}, workers(tt.down...), h)
		}
		if got := len(away.claimed); got != tt.want {
			t.Errorf("with %v down: %d workers, want %d", tt.down, got, tt.want)
		}
	}
}
