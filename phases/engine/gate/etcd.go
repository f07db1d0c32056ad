package gate

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"clusterctl/components/etcd"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/inventory"
)

// learnerTimeout is how long a new member may take to start and to catch up, beside the time in which the leader's database
// reaches it: before it has all of that the list does not know it as started.
const learnerTimeout = 2 * time.Minute

// lag is how many entries of the log a learner may be behind when it is promoted; etcd itself asks
// for a tenth at most (server/etcdserver: readyPercentThreshold).
const lag = 500

// CaughtUp: the member has started, and knows what the leader knows.
func CaughtUp(e *engine.Env, h inventory.Host) []health.Condition {
	source, _ := e.Cluster.Etcd.Members.Leader()
	timeout := learnerTimeout + etcd.Transfer(source.Bytes)
	return []health.Condition{{Name: "etcd member caught up", Host: h.Name, Timeout: timeout, Explain: e.LastLines(h.Name, "etcd"), Check: func(ctx context.Context) error {
		list, err := e.Etcd().List(ctx, access.EtcdPatience)
		if err != nil {
			return err
		}
		m, ok := list.Find(h.Name, cluster.PeerURL(h))
		leader, led := list.Leader()
		switch {
		case !ok:
			return fmt.Errorf("the host is not in the etcd member list")
		case m.Split:
			return health.Final(errors.New("the member started a separate etcd cluster instead of joining; any writes that it accepted are not in this cluster"))
		case !m.Started || !m.Alive:
			return fmt.Errorf("the member has not started or is not healthy")
		case !led:
			return fmt.Errorf("etcd has no leader")
		case m.Index+lag < leader.Index:
			return fmt.Errorf("the member has received %d of the leader's %d log entries", m.Index, leader.Index)
		}
		return nil
	}}}
}

// QuorumWithout: without the member the others have quorum, and each of them answers.
func QuorumWithout(e *engine.Env, leaves resource.NoMember) health.Condition {
	return health.Condition{Name: "etcd has quorum without " + leaves.Name, Timeout: 30 * time.Second, Check: func(ctx context.Context) error {
		list, err := e.Etcd().List(ctx, access.EtcdPatience)
		if err != nil {
			return err
		}
		m, ok := list.Find(leaves.Name, leaves.PeerURL)
		if !ok {
			return nil
		}
		if err := list.MayRemove(m.ID); err != nil {
			return err
		}
		for _, o := range list.Without(m.ID).Voters() {
			if !o.Alive && m.Alive {
				return fmt.Errorf("etcd member %s is unreachable, so removing %s now would put quorum at risk", o.Title(), leaves.Name)
			}
		}
		return nil
	}}
}

// EtcdReachable: API servers reach each member of an etcd that does not run beside them, before one is restarted for it.
func EtcdReachable(e *engine.Env) []health.Condition {
	var out []health.Condition
	for _, h := range e.Cluster.Planes() {
		if e.Cluster.Inventory.RunsEtcd(h) {
			continue
		}
		out = append(out, health.Condition{Name: "API server reaches etcd", Host: h.Name, Timeout: peersTimeout, Check: func(ctx context.Context) error {
			var errs []error
			for _, address := range etcd.Endpoints(e.Cluster.Node(h)) {
				u, err := url.Parse(address)
				if err == nil && !excludesMemberAt(e.Cluster, u.Hostname()) {
					err = Reach(ctx, e, h.Name, u.Host)
				}
				errs = append(errs, err)
			}
			return errors.Join(errs...)
		}})
	}
	return out
}

func excludesMemberAt(c *cluster.Model, address string) bool {
	return slices.ContainsFunc(c.Inventory.Members(), func(h inventory.Host) bool { return h.Address.String() == address && !c.Hosts[h.Name].InScope() })
}

// EtcdQuorum requires that the host's member, or any other, is healthy.
func EtcdQuorum(e *engine.Env, h inventory.Host) []health.Condition {
	quorum := EtcdMember(e, h)
	quorum[0].Name, quorum[0].Check = "etcd quorum", func(ctx context.Context) (err error) {
		for _, member := range append(e.Cluster.Standing(), h) {
			if err = EtcdMember(e, member)[0].Check(ctx); err == nil {
				break
			}
		}
		return err
	}
	return quorum
}
