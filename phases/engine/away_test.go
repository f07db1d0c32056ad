package engine

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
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
		away := &workersAway{down: workers(tt.down...)}
		for _, h := range workers("a", "b", "c") {
			_ = away.claim(plan.Limits{Shared: 2}, h)
		}
		if got := len(away.claimed); got != tt.want {
			t.Errorf("with %v down: %d workers, want %d", tt.down, got, tt.want)
		}
	}
}

func TestRebootsOfManyWorkersShareAListOfNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		api, c, away := fake.NewClientset(), &cluster.Model{}, &workersAway{}
		c.Spec, c.Inventory.Hosts = &spec.Cluster{}, slices.Repeat([]inventory.Host{{Name: "w", Role: inventory.Worker}}, 1000)
		e := &Env{Clients: &access.Clients{Cluster: c, Kube: &kube.Client{Interface: api}}}
		expect := func(lists int) {
			t.Helper()
			if err := away.refresh(t.Context(), e); err != nil || len(api.Actions()) != lists {
				t.Errorf("%d lists, want %d: %v", len(api.Actions()), lists, err)
			}
		}
		expect(1)
		away.release(c.Inventory.Hosts[0], false)
		expect(1)
		away.release(c.Inventory.Hosts[0], true)
		expect(2)
		<-time.After(10 * time.Second)
		expect(3)
	})
}
