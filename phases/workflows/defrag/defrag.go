// Package defrag defragments the etcd members one at a time.
package defrag

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

const (
	// wasted is the part of a database that must be unused to make a member's pause worth it.
	wasted = 0.3
	// defragTimeout is for a database as large as the largest quota on a slow disk.
	defragTimeout = 10 * time.Minute
)

// Saved is what a member's database had and has.
type Saved struct {
	Member string `json:"member"`
	Before int64  `json:"before"` // bytes
	After  int64  `json:"after"`  // equal to Before if the member was skipped
}

// Defragment makes etcd's databases as small as their data, one member after the other, the leader last and as a
// follower. A member answers nobody meanwhile, so all others must be healthy, unless etcd is full: see free.
func Defragment(ctx context.Context, e *engine.Env, members []etcdapi.Health, to event.Sink) ([]Saved, error) {
	if slices.ContainsFunc(members, isFull) {
		return free(ctx, e, members, to)
	}
	if err := requireAll(e, members); err != nil {
		return nil, err
	}
	var out []Saved
	for _, m := range slices.SortedStableFunc(slices.Values(members), leaderLast) {
		s := Saved{m.Name, m.Bytes, m.Bytes}
		if isWasteful(m) {
			if err := e.Deadline.Check("host " + m.Name); err != nil {
				return out, err
			}
			after, err := defragment(ctx, e, m, to)
			if _, advised := errors.AsType[*remedy.Error](err); advised {
				return out, err
			}
			if err != nil {
				return out, remedy.With(err, remedy.Do("run the same command again to continue"))
			}
			s.After = after
		}
		out = append(out, s)
	}
	return out, nil
}

// due returns the members that Defragment would work on, in order.
func due(e *engine.Env, members []etcdapi.Health) ([]etcdapi.Health, error) {
	sorted := slices.SortedStableFunc(slices.Values(members), leaderLast)
	if slices.ContainsFunc(members, isFull) {
		return slices.DeleteFunc(sorted, isDead), nil
	}
	return slices.DeleteFunc(sorted, func(m etcdapi.Health) bool { return !isWasteful(m) }), requireAll(e, members)
}

func requireAll(e *engine.Env, members []etcdapi.Health) error {
	if i := slices.IndexFunc(members, isDead); i >= 0 {
		return remedy.With(fmt.Errorf("%s: the etcd member is unreachable; defragmenting now could break quorum, because it pauses each member in turn", members[i].Name),
			remedy.Do("recover the unreachable member first").Run("clusterctl", "up", e.Cluster.Spec.Path))
	}
	return nil
}

func isWasteful(m etcdapi.Health) bool { return float64(m.BytesInUse) < (1-wasted)*float64(m.Bytes) }

func unused(m etcdapi.Health) string {
	return fmt.Sprintf("%d MB of %d MB unused", (m.Bytes-m.BytesInUse)/1e6, m.Bytes/1e6)
}

func isDead(m etcdapi.Health) bool { return m.Role == etcdapi.Unreachable }

// isFull reports whether a member says that etcd takes no writes for want of space. One without a leader cannot know.
func isFull(m etcdapi.Health) bool {
	return m.Role != etcdapi.Leaderless && slices.ContainsFunc(m.Alarms, etcdapi.LacksSpace)
}

// free drops the history of a full etcd, makes its databases smaller and has it take writes again. Until then nobody can
// write, so members that are dead or fail keep the others from nothing, and the error names them. Where one is dead the
// quorum may need all others: it holds, since a member votes while it works on its database (etcd,
// server/etcdserver/raft.go).
func free(ctx context.Context, e *engine.Env, members []etcdapi.Health, to event.Sink) ([]Saved, error) {
	var failed []error
	var dead []string
	for _, m := range members {
		if isDead(m) {
			dead = append(dead, m.Name)
			failed = append(failed, fmt.Errorf("%s: the etcd member is unreachable", m.Name))
		}
	}
	e.Use(e.Cluster.Excluding(dead...))
	members = slices.DeleteFunc(slices.Clone(members), isDead)
	if err := onMember(ctx, e, members[0].Name, etcdapi.Compact); err != nil {
		return nil, err
	}
	var out []Saved
	for _, m := range slices.SortedStableFunc(slices.Values(members), leaderLast) {
		after, err := defragment(ctx, e, m, to)
		if err != nil {
			failed = append(failed, err)
			continue
		}
		out = append(out, Saved{m.Name, m.Bytes, after})
	}
	if len(out) == 0 {
		return nil, remedy.With(errors.Join(failed...), remedy.Do("run the same command again to continue"))
	}
	if err := onMember(ctx, e, out[0].Member, etcdapi.Disarm); err != nil || len(failed) == 0 {
		return out, err
	}
	return out, remedy.With(fmt.Errorf("some members were not defragmented, but etcd accepts writes again; %w", errors.Join(failed...)),
		remedy.Do("replace any failed member").Run("clusterctl", "replace", e.Cluster.Spec.Path, "HOST").Then("then defragment again before etcd fills up"))
}

// onMember has a member do something that takes as long as its database is large.
func onMember(ctx context.Context, e *engine.Env, name string, do func(context.Context, etcdapi.Dial, etcdapi.Credentials) error) error {
	ctx, cancel := timescale.WithTimeout(ctx, defragTimeout)
	defer cancel()
	dial, cred, err := e.EtcdOn(name)
	if err == nil {
		err = do(ctx, dial, cred)
	}
	return host.At(name, err)
}

func leaderLast(a, b etcdapi.Health) int {
	last := func(m etcdapi.Health) int {
		if m.Role == etcdapi.Leader {
			return 1
		}
		return 0
	}
	return last(a) - last(b)
}

// defragment returns the size of the member's database in bytes after it.
func defragment(ctx context.Context, e *engine.Env, m etcdapi.Health, to event.Sink) (size int64, err error) {
	began, text := time.Now(), "defragment the etcd database ("+unused(m)+")"
	to.Emit(event.Event{Time: began, Kind: event.StepStart, Phase: "defrag", Host: m.Name, Text: text})
	defer func() {
		to.Emit(event.Event{Time: time.Now(), Kind: event.StepEnd, Phase: "defrag", Host: m.Name, Text: text, Took: time.Since(began), Err: err})
	}()
	plane, _ := e.Cluster.Inventory.Get(m.Name)
	if err := gate.EtcdCanSpare(e, plane)[0].Check(ctx); err != nil { // the others are healthy, and one of them leads
		return 0, host.At(m.Name, fmt.Errorf("cannot start defragmenting etcd: %w", err))
	}
	defer moveClients(ctx, e, m.Name, to)()
	if err := onMember(ctx, e, m.Name, etcdapi.Defragment); err != nil {
		return 0, err
	}
	st, err := e.EtcdMember(ctx, m.Name)
	if err != nil {
		err = fmt.Errorf("the etcd member was defragmented, but its status check failed: %w", err)
	}
	return st.DBSize, host.At(m.Name, err)
}
