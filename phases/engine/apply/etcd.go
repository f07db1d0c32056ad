package apply

import (
	"context"
	"errors"
	"fmt"
	"time"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

const (
	patience     = 5 * time.Second  // for a member to answer
	readyTimeout = 30 * time.Second // for members to know each other, and for a learner to catch up with what was written meanwhile
)

// Etcd does steps on the member list in order. Each looks at the list first, so that one that was
// done already does nothing.
func Etcd(ctx context.Context, api etcdapi.Membership, steps []plan.Step, done func(plan.Step)) error {
	for _, s := range steps {
		list, err := api.Agreed(ctx, patience)
		if err == nil {
			err = changeList(ctx, api, list, s.Want)
		}
		if err == nil && list.Frozen() {
			err = disarmRemoved(ctx, api)
		}
		if err != nil {
			return fmt.Errorf("cannot %s: %w", s.Describe(), err)
		}
		done(s)
	}
	return nil
}

// disarmRemoved ends the CORRUPT alarms of removed members. etcd keeps them, and rejects writes until then. An alarm with
// the ID 0 concerns the whole cluster.
func disarmRemoved(ctx context.Context, api etcdapi.Membership) error {
	list, err := api.Agreed(ctx, patience)
	if err != nil {
		return err
	}
	alarms, err := api.Corrupt(ctx)
	for _, id := range alarms {
		if id != 0 && len(list.Without(id)) == len(list) {
			err = errors.Join(err, api.DisarmCorrupt(ctx, id))
		}
	}
	return err
}

func changeList(ctx context.Context, api etcdapi.Membership, list etcdapi.Members, want resource.Resource) error {
	switch r := want.(type) {
	case resource.Member:
		return addMember(ctx, api, list, r)
	case resource.Voter:
		m, ok := list.Find(r.Name, r.PeerURL)
		switch {
		case !ok:
			return errors.New("the host is not in the etcd member list")
		case m.Voter:
			return nil
		}
		return untilReady(ctx, func(ctx context.Context) error { return api.Promote(ctx, m.ID) })
	case resource.NoMember:
		return removeMember(ctx, api, list, r)
	}
	return unsupported(want.Key().Kind)
}

func addMember(ctx context.Context, api etcdapi.Membership, list etcdapi.Members, want resource.Member) error {
	if m, ok := list.Find(want.Name, want.PeerURL); ok {
		if m.PeerURL == want.PeerURL {
			return nil
		}
		return api.Update(ctx, m.ID, want.PeerURL)
	}
	if l, ok := list.Learner(); ok {
		return fmt.Errorf("cannot add another etcd member until the learner %s is promoted", l.Title())
	}
	return untilReady(ctx, func(ctx context.Context) error { return api.Add(ctx, want.PeerURL) })
}

// untilReady asks again while etcd says that its members are not where they must be before its list changes.
func untilReady(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := timescale.WithTimeout(ctx, readyTimeout)
	defer cancel()
	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()
	for {
		err := do(ctx)
		if !errors.Is(err, etcdapi.ErrNotReady) && !errors.Is(err, etcdapi.ErrDisconnected) {
			return err
		}
		select {
		case <-ctx.Done():
			if errors.Is(err, etcdapi.ErrDisconnected) {
				return remedy.With(err, remedy.Do("retry when all etcd members are healthy"))
			}
			return err
		case <-ticker.C:
		}
	}
}

func removeMember(ctx context.Context, api etcdapi.Membership, list etcdapi.Members, want resource.NoMember) error {
	m, ok := list.Find(want.Name, want.PeerURL)
	if !ok {
		return nil
	}
	if m.Voter && want.Learner {
		return remedy.With(errors.New("the plan is out of date, because the member has been promoted from learner to voting member"), remedy.Do("run \"up\" again to continue"))
	}
	if err := list.MayRemove(m.ID); err != nil {
		return err
	}
	if m.Leader && m.Alive {
		for _, o := range list.Without(m.ID).Voters() {
			if o.Alive {
				if err := api.Lead(ctx, o.ID); err != nil {
					return fmt.Errorf("the member is the leader, and the leadership transfer to %s failed; %w", o.Name, err)
				}
				break
			}
		}
	}
	return untilReady(ctx, func(ctx context.Context) error { return api.Remove(ctx, m.ID) })
}
