package survey

import (
	"context"
	"sync"

	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
)

// Brief is a survey that collects only the vitals of the hosts, so it needs no bundle. It leaves the clients with a
// provisional model.
func Brief(ctx context.Context, clients *access.Clients, parallel int) (cluster.Snapshot, error) {
	s, err := begin(ctx, clients, Options{Parallel: parallel})
	if err != nil {
		return cluster.Snapshot{}, err
	}
	hosts := s.Cluster.Online(s.Cluster.Inventory.Hosts)
	s.readVitals(ctx, hosts)()
	if err := ctx.Err(); err != nil {
		return cluster.Snapshot{}, err
	}
	s.snapshot.Errors = map[string]error{}
	for _, h := range hosts {
		if err := s.snapshot.Vitals[h.Name].Err; err != nil {
			s.recordFailure(h.Name, err)
		}
	}
	return s.snapshot, s.updateModel()
}

// readVitals starts to read the vitals of hosts. The returned function waits, and adds them to the snapshot.
func (s *survey) readVitals(ctx context.Context, hosts []inventory.Host) (wait func()) {
	c, pool, vitals := s.Cluster, s.Hosts, make([]observe.Vitals, len(hosts))
	var reading sync.WaitGroup
	reading.Go(func() {
		_ = fanout.Each(ctx, s.Parallel, hosts, func(i int, h inventory.Host) error { // The survey reports the end of the context.
			handle, err := pool.Get(h.Name)
			if vitals[i].Err = err; err == nil {
				vitals[i] = observe.ReadVitals(ctx, handle, h, cluster.Units(c, h))
			}
			return nil
		})
	})
	return func() {
		reading.Wait()
		s.snapshot.Vitals = map[string]observe.Vitals{}
		for i, h := range hosts {
			s.snapshot.Vitals[h.Name] = vitals[i]
		}
	}
}
