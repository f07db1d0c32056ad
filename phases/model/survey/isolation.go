package survey

import (
	"context"
	"net/netip"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/phases/clients/dataplane"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/access"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/timescale"
)

// probeIsolation records the responding hosts that have a silent kubelet or etcd member, and reach no other server.
// Without the API, silence is no evidence.
func (s *survey) probeIsolation(ctx context.Context) {
	c, out := s.Cluster, &s.snapshot
	nodes := out.Nodes
	if c.Restore != nil && nodes == nil && !out.NothingServes { // The survey of a restore omits the API's objects.
		brief, cancel := timescale.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		if listed, err := s.Kube.CoreV1().Nodes().List(brief, metav1.ListOptions{}); err == nil {
			nodes = listed
		}
	}
	if out.APIError != nil || nodes == nil {
		return
	}
	silent := map[string]bool{}
	for _, n := range nodes.Items {
		silent[n.Name] = kube.Silent(n)
	}
	for _, m := range out.Members {
		silent[m.Name] = silent[m.Name] || !m.Alive
	}
	out.Isolated = CutOff(ctx, s.Clients, slices.DeleteFunc(slices.Clone(c.Inventory.Hosts), func(h inventory.Host) bool {
		unlisted := c.Restore != nil && h.Role == inventory.Etcd && c.Running[h.Name]["etcd"] != "" // A restore has no member list.
		return !c.Hosts[h.Name].Condition.Responds() || !silent[h.Name] && !unlisted
	}))
}

// CutOff returns the names of those hosts that accept a login, but reach no other server. They might still reach a load balancer.
func CutOff(ctx context.Context, clients *access.Clients, hosts []inventory.Host) []string {
	const parallel = 16
	found := make([]string, len(hosts))
	_ = fanout.Each(ctx, parallel, hosts, func(i int, h inventory.Host) error { // A canceled context proves no isolation.
		if !clients.Cluster.OnStandby(h.Name) && reachesNoServer(ctx, clients, h) && ctx.Err() == nil {
			found[i] = h.Name
		}
		return nil
	})
	return slices.DeleteFunc(found, func(name string) bool { return name == "" })
}

// reachesNoServer tries the API servers on other hosts, or the other members for an etcd host.
func reachesNoServer(ctx context.Context, clients *access.Clients, from inventory.Host) bool {
	h, err := clients.Hosts.Get(from.Name)
	if err == nil {
		_, err = h.Run(ctx, host.Cmd{Args: []string{"true"}})
	}
	servers, port := clients.Cluster.Known().ControlPlanes(), uint16(components.APIServerPort)
	if from.Role == inventory.Etcd {
		servers, port = clients.Cluster.Known().Members(), components.EtcdPeerPort
	}
	others := slices.DeleteFunc(slices.Clone(servers), func(server inventory.Host) bool { return server.Name == from.Name })
	if err != nil || len(others) == 0 {
		return false
	}
	reached := make([]bool, len(others))
	_ = fanout.Each(ctx, len(others), others, func(i int, server inventory.Host) error { // The caller checks the context.
		err := dataplane.Connect(ctx, h, netip.AddrPortFrom(server.Address, port))
		reached[i] = err == nil || from.Role != inventory.Worker && dataplane.Refused(err) // It may run the only server.
		return nil
	})
	return !slices.Contains(reached, true)
}
