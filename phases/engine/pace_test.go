package engine

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/util/intstr"

	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/inventory"
)

func TestPaceNamesTheNarrowestLimit(t *testing.T) {
	var workers []inventory.Host
	slow, slowest := disruption.Bottleneck{Nodes: 8, Rounds: 8}, map[string]disruption.Bottleneck{}
	for i := range 20 {
		workers = append(workers, inventory.Host{Name: fmt.Sprint(i), Role: inventory.Worker, Pool: map[bool]string{true: "ingress", false: "web"}[i < 2]})
		if i >= 12 {
			slowest[fmt.Sprint(i)] = slow
		}
	}
	for _, tt := range []struct {
		shared, parallel int
		own              map[string]intstr.IntOrString
		slowest          map[string]disruption.Bottleneck
		want             Pace
	}{
		{shared: 5, parallel: 16, want: Pace{Rounds: 4, By: BySharedLimit, AtOnce: 5}},
		{shared: 5, parallel: 2, want: Pace{Rounds: 10, By: ByParallel, AtOnce: 2}},
		{shared: 5, own: map[string]intstr.IntOrString{"web": intstr.FromInt32(3)}, want: Pace{Rounds: 6, By: ByPoolLimit, AtOnce: 3, Pool: "web"}},
		{shared: 5, slowest: slowest, want: Pace{Rounds: 8, By: ByWorkload, Slow: slow}},
		{shared: 2, slowest: slowest, want: Pace{Rounds: 10, By: BySharedLimit, AtOnce: 2}},
	} {
		limits, err := plan.NewLimits(workers, intstr.FromInt(tt.shared), tt.own)
		if got := (paceLimits{limits, tt.parallel, tt.slowest}).pace(workers); err != nil || got != tt.want {
			t.Errorf("pace %+v, want %+v; error %v", got, tt.want, err)
		}
	}
}
