package survey

import (
	"context"
	"errors"
	"slices"
	"sync"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/inventory"
)

// observeEtcd lists the members of the managed etcd. If that fails, it finds out whether the quorum is lost and whether
// certificates have expired. A restore replaces the members, so it needs only the quorum.
func (s *survey) observeEtcd(ctx context.Context, early <-chan etcdapi.Members) error {
	c, out := s.Cluster, &s.snapshot
	runs := cluster.Runs(c, out.Facts, "etcd.service") || s.hasOutgoingMember()
	if c.Inventory.ExternalEtcd {
		return nil
	}
	if !runs && !s.mayHaveData() {
		// A restore still queries the API, which shows whether the cluster has members that the state does not know.
		out.NothingServes = c.Restore == nil && s.wasServing() && !s.AnyServing(ctx)
		return nil
	}
	list, err := etcdapi.Members(nil), errors.New("no etcd member is running")
	if runs {
		etcd := s.Etcd()
		list, err = listMembers(ctx, func(ctx context.Context) (etcdapi.Members, error) { return etcd.List(ctx, access.EtcdPatience) }, early)
	}
	if c.Restore != nil {
		out.NothingServes = !runs || list.Lost()
		return ctx.Err()
	}
	if err == nil {
		// The list is that of the recorded cluster. A cluster that was restored later can serve without it.
		out.Members, out.NothingServes = list, list.Lost() && (!list.Superseded() || !s.AnyServing(ctx))
		return nil
	}
	if runs {
		out.EtcdError = err
	}
	endpoints, credentials := s.EtcdEndpoints()
	var probe sync.WaitGroup
	probe.Go(func() { out.NothingServes = !s.AnyServing(ctx) })
	out.CertificatesExpired = etcdapi.Expired(ctx, endpoints, credentials)
	probe.Wait()
	return ctx.Err()
}

// wasServing reports whether an API server runs and a member's unit is installed, which rules out a new cluster.
func (s *survey) wasServing() bool {
	facts := s.snapshot.Facts
	return cluster.Runs(s.Cluster, facts, "kube-apiserver.service") && slices.ContainsFunc(s.Cluster.Inventory.Members(), func(h inventory.Host) bool {
		return facts[resource.Unit{Host: h.Name, Name: "etcd.service"}.Key()].Exists
	})
}

// hasOutgoingMember reports whether a host has etcd data although the spec runs no member there. That member may still run.
func (s *survey) hasOutgoingMember() bool {
	c := s.Cluster
	return slices.ContainsFunc(c.Known().MayHoldEtcd(), func(h inventory.Host) bool {
		_, stays := c.Inventory.Get(h.Name)
		data := s.snapshot.Facts[resource.Aside{Host: h.Name}.Key()]
		return (!stays || !c.Inventory.RunsEtcd(h)) && data.Exists && data != resource.Gone()
	})
}

// mayHaveData reports whether etcd may have data: a host has some or is unreachable. An external etcd has data if any
// component runs.
func (s *survey) mayHaveData() bool {
	c := s.Cluster
	if c.Inventory.ExternalEtcd {
		return !c.Running.None()
	}
	return slices.ContainsFunc(c.Known().MayHoldEtcd(), func(h inventory.Host) bool {
		data, seen := s.snapshot.Facts[resource.Aside{Host: h.Name}.Key()]
		return s.snapshot.Errors[h.Name] != nil || seen && data != resource.Gone()
	})
}
