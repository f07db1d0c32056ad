package survey

import (
	"context"

	"clusterctl/components"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/model/access"
)

// warmUp connects to the API and lists etcd's members while the hosts are probed, which saves about ten serial round trips.
// It starts only if the first control-plane host accepts the login and its API server listens. The channel receives the
// list only if every member is healthy, because a slow login would make a member look dead.
func (s *survey) warmUp(ctx context.Context) <-chan etcdapi.Members {
	planes := s.Cluster.Planes()
	if len(s.Absent) > 0 || len(planes) == 0 || s.EtcdAPI != nil {
		return nil
	}
	api, etcd, healthy := s.Kube, etcdapi.NewCluster(s.EtcdEndpoints()), make(chan etcdapi.Members, 1)
	managed := !s.Cluster.Inventory.ExternalEtcd
	go func() {
		conn, err := s.DialPort(ctx, planes[0].Name, components.APIServerPort)
		if err != nil {
			return
		}
		_ = conn.Close()
		go api.Preload()
		if !managed {
			return
		}
		if list, err := etcd.Agreed(ctx, access.EtcdPatience); err == nil && list.Alive() == len(list) {
			healthy <- list
		}
	}()
	return healthy
}

// listMembers returns the list from warmUp, unless a new query ends first.
func listMembers(ctx context.Context, query func(context.Context) (etcdapi.Members, error), early <-chan etcdapi.Members) (etcdapi.Members, error) {
	select {
	case list := <-early:
		return list, nil
	default:
	}
	type result struct {
		list etcdapi.Members
		err  error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	queried := make(chan result, 1)
	go func() {
		list, err := query(ctx)
		queried <- result{list, err}
	}()
	select {
	case list := <-early:
		return list, nil
	case r := <-queried:
		return r.list, r.err
	}
}
