package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/model/access"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// loginTimeout is the delay that an unreachable host adds to a listing.
const loginTimeout = 15 * time.Second

// OnHosts returns the automatic backups of the etcd hosts and, without a quorum, the newest member's database, with the newest
// data first. Each path is a value of --from. It warns about the hosts that it cannot read.
func (s Store) OnHosts(ctx context.Context, e *access.Clients) []Kept {
	hosts := dataHosts(e.Cluster)
	if len(hosts) == 0 {
		return nil
	}
	_, noQuorum := e.Etcd().Agreed(ctx, contactTimeout)
	found, failures := make([][]Kept, len(hosts)), make([]error, len(hosts))
	_ = fanout.Each(ctx, len(hosts), hosts, func(i int, h inventory.Host) error {
		found[i], failures[i] = keptOn(ctx, e, h, noQuorum != nil)
		return nil
	})
	for i, err := range failures {
		if err != nil {
			warn(s.State, fmt.Sprintf("cannot list the backups on %s (%s)", hosts[i].Name, remedy.Headline(err)))
		}
	}
	all, seen := slices.Concat(found...), false
	slices.SortStableFunc(all, func(a, b Kept) int { return cmp.Compare(b.Record.Revision, a.Record.Revision) })
	return s.Ranked(slices.DeleteFunc(all, func(k Kept) bool { // A restore takes only the newest database.
		repeated := seen && k.Path == Members
		seen = seen || k.Path == Members
		return repeated
	}))
}

func keptOn(ctx context.Context, e *access.Clients, member inventory.Host, withDatabase bool) (out []Kept, err error) {
	login, cancel := timescale.WithTimeout(ctx, loginTimeout)
	defer cancel()
	h, history, err := identifyMember(login, e, member)
	if errors.Is(err, errNoDatabase) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	ctx, cancel = timescale.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	add := func(from string, size int64, taken time.Time, data etcdapi.Snapshot) {
		record := &Record{Snapshot: data, Cluster: e.Cluster.Spec.Metadata.Name, ClusterUID: e.Cluster.Secrets.ClusterUID(), Taken: taken}
		out = append(out, Kept{Path: from, Host: member.Name, Size: size, Record: record})
	}
	all, err := snapshotsOn(ctx, h)
	for _, b := range all {
		add(member.Name+":"+b.Name, b.size, b.Taken, etcdapi.Snapshot{ClusterID: b.History, Revision: b.Revision})
	}
	if err != nil || !withDatabase || !e.Cluster.RecordsEtcd(history) {
		return out, err
	}
	revision, err := databaseRevision(ctx, h)
	if err == nil && revision > 0 {
		add(Members, 0, time.Now(), etcdapi.Snapshot{ClusterID: history, Revision: revision})
	}
	return out, err
}
