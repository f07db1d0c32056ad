package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"clusterctl/provision/fanout"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// Endpoint is a host where a member may run.
type Endpoint struct {
	Name string
	Dial Dial
	Peer string // host:port where the others reach it
	// Server is as in Credentials.
	Server string
	// ClusterID is the ID of the etcd cluster that the state records, in hexadecimal. It may be empty.
	ClusterID string

	split bool // see Entry.Split
}

// Cluster asks and changes the member list through whichever member can.
type Cluster struct {
	cred Credentials

	mu   sync.Mutex
	ends []Endpoint // those that answered last time first
}

// NewCluster gives the cluster behind hosts; it connects to none.
func NewCluster(ends []Endpoint, cred Credentials) *Cluster {
	return &Cluster{ends: slices.Clone(ends), cred: cred}
}

// ordered gives the endpoints in the order in which they are tried.
func (c *Cluster) ordered() []Endpoint {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.ends)
}

// prefer puts endpoints that answered before those that did not.
func (c *Cluster) prefer(ends []Endpoint, answers []answer, best answer) {
	var good, bad []Endpoint
	for i, a := range answers {
		if ends[i].split = a.splitFrom(best); a.agreed && !ends[i].split {
			good = append(good, ends[i])
		} else {
			bad = append(bad, ends[i])
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ends = append(good, bad...)
}

// answer is what one endpoint said.
type answer struct {
	status *clientv3.StatusResponse
	list   *clientv3.MemberListResponse
	agreed bool // a quorum stands behind the list
	err    error

	recorded bool // the member belongs to the cluster that the state records
}

// List asks all endpoints at the same time and takes what a quorum agreed on, or else what any
// member remembers. One that does not answer within patience is not alive.
func (c *Cluster) List(ctx context.Context, patience time.Duration) (Members, error) {
	list, _, err := c.look(ctx, patience)
	return list, err
}

// Agreed is List for decisions that cannot be undone: what a member merely remembers is an error.
func (c *Cluster) Agreed(ctx context.Context, patience time.Duration) (Members, error) {
	list, agreed, err := c.look(ctx, patience)
	if err == nil && !agreed {
		err = &QuorumError{"etcd has no quorum (" + list.Arithmetic() + ")"}
	}
	if err != nil {
		return nil, err
	}
	return list, nil
}

// look returns the best list that the endpoints know, and whether a quorum agreed on it.
func (c *Cluster) look(ctx context.Context, patience time.Duration) (list Members, agreed bool, err error) {
	ends := c.ordered()
	answers := make([]answer, len(ends))
	over := fanout.Each(ctx, len(ends), ends, func(i int, end Endpoint) error {
		ctx, cancel := timescale.WithTimeout(ctx, patience)
		defer cancel()
		answers[i] = c.ask(ctx, end)
		return nil
	})
	var best answer
	var errs []error
	for i, a := range answers {
		if a.outranks(best) {
			best = a
		}
		if a.err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", ends[i].Name, a.err))
		}
	}
	c.prefer(ends, answers, best)
	if best.list == nil {
		return nil, false, fmt.Errorf("cannot list etcd members: %w", errors.Join(append(errs, over)...))
	}
	return entries(best, ends, answers), best.agreed, nil
}

func entries(best answer, ends []Endpoint, answers []answer) Members {
	var out Members
	for _, m := range best.list.Members {
		e := Entry{
			ID: m.ID, Name: m.Name, Voter: !m.IsLearner, Started: len(m.ClientURLs) > 0,
			Leader: best.status.Leader == m.ID,
		}
		e.frozen, e.Corrupt = corruptIn(best.status.Errors, m.ID)
		if len(m.PeerURLs) > 0 {
			e.PeerURL = m.PeerURLs[0]
		}
		for i, a := range answers {
			if a.splitFrom(best) {
				e.Split = e.Split || ends[i].hosts(e)
				e.Later = e.Later || ends[i].hosts(e) && a.restoredAfter(best)
				continue
			}
			if a.status == nil || a.status.Header.MemberId != m.ID {
				continue
			}
			e.Alive = a.status.Leader != 0
			e.Index, e.Bytes = a.status.RaftIndex, a.status.DbSize
			e.Endpoint, e.Revision = ends[i].Name, a.status.Header.Revision
		}
		out = append(out, e)
	}
	return out
}

func (c *Cluster) client(ctx context.Context, end Endpoint) (*clientv3.Client, error) {
	cred := c.cred
	cred.Server = end.Server
	return reach(ctx, end.Dial, cred)
}

// reach connects to a member. Where nothing listens it says so at once: the library would try again until the time is
// over.
func reach(ctx context.Context, dial Dial, cred Credentials) (*clientv3.Client, error) {
	if err := probe(ctx, dial); err != nil {
		return nil, err
	}
	return newClient(ctx, dial, cred)
}

// ask is one endpoint's view. A learner answers for itself only.
func (c *Cluster) ask(ctx context.Context, end Endpoint) (a answer) {
	client, err := c.client(ctx, end)
	if err != nil {
		return answer{err: err}
	}
	defer client.Close()
	if a.status, a.err = client.Status(ctx, endpoint); a.err != nil || a.status.IsLearner {
		return a
	}
	a.recorded = fmt.Sprintf("%x", a.status.Header.ClusterId) == end.ClusterID
	if a.status.Leader != 0 {
		agree, cancel := timescale.WithTimeout(ctx, 3*time.Second)
		defer cancel()
		if a.list, a.err = client.MemberList(agree); a.err == nil {
			a.agreed = true
			return a
		}
	}
	a.list, a.err = client.MemberList(ctx, clientv3.WithSerializable())
	return a
}

const (
	changeTimeout = 10 * time.Second // for one member to make a change
	readTimeout   = 5 * time.Second  // for members to tell their list after an error
)

// request is asked of one member.
type request = func(context.Context, *clientv3.Client) error

// change has one member after the other make a change until one did. The link may break after the change was made
// and before the answer came, and an earlier run may have made it: after an error the member list decides. As long
// as nobody tells the list nothing else is tried.
func (c *Cluster) change(ctx context.Context, made func(Members) bool, do request) error {
	var errs []error
	var cause error    // the one of errs that the user is shown
	unhealthy := false // the last attempt failed because members are down
	for _, end := range c.ordered() {
		sent := false
		err := c.on(ctx, end, func(ctx context.Context, client *clientv3.Client) error {
			sent = true
			return do(ctx, client)
		})
		if err == nil {
			return nil
		}
		errs = append(errs, fmt.Errorf("request to etcd on %s failed: %w", end.Name, err))
		if cause == nil || sent || isRefusal(err) {
			cause = errs[len(errs)-1]
		}
		unhealthy = !sent
		if isRefusal(err) {
			break
		}
		list, err := c.Agreed(ctx, readTimeout)
		if err != nil {
			if sent {
				err = fmt.Errorf("etcd did not confirm the change, but might still apply it; %w", err)
			}
			errs, cause, unhealthy = append(errs, err), err, true
			break
		}
		if made(list) {
			return nil
		}
	}
	err := errors.Join(errs...)
	if len(errs) > 1 {
		err = &attemptsError{cause: cause, all: err}
	}
	if errors.Is(err, rpctypes.ErrUnhealthy) {
		return fmt.Errorf("%w; %w", ErrDisconnected, err)
	}
	if unhealthy && ctx.Err() == nil {
		return remedy.With(err, remedy.Do("retry when all etcd members are healthy"))
	}
	return err
}

// attemptsError prints only the main cause, but matches the errors of all attempts.
type attemptsError struct{ cause, all error }

func (e *attemptsError) Error() string { return e.cause.Error() }

func (e *attemptsError) Unwrap() error { return e.all }

// ErrDisconnected says that etcd changes no list yet: a voter is not connected to the others, or for less
// than five seconds (etcd, server/etcdserver: HealthInterval).
var ErrDisconnected = errors.New("a voting member is disconnected or has only just reconnected")

func (c *Cluster) on(ctx context.Context, end Endpoint, do request) error {
	if end.split {
		return fmt.Errorf("%s is not a member of this etcd cluster", end.Name)
	}
	ctx, cancel := timescale.WithTimeout(ctx, changeTimeout)
	defer cancel()
	client, err := c.client(ctx, end)
	if err != nil {
		return err
	}
	defer client.Close()
	st, err := client.Status(ctx, endpoint)
	if err != nil {
		return err
	}
	if st.IsLearner {
		return fmt.Errorf("%s is not a voting etcd member yet", end.Name)
	}
	if st.Leader == 0 {
		return fmt.Errorf("%s sees no etcd leader", end.Name)
	}
	return do(ctx, client)
}

// isRefusal reports whether the cluster itself refused a change as things are: another member would refuse it, too.
func isRefusal(err error) bool {
	return slices.ContainsFunc([]error{
		rpctypes.ErrMemberLearnerNotReady, rpctypes.ErrTooManyLearners, rpctypes.ErrUnhealthy, rpctypes.ErrMemberNotEnoughStarted,
	}, func(known error) bool { return errors.Is(err, known) })
}

// Add adds a learner, unless the list has a member at peerURL.
func (c *Cluster) Add(ctx context.Context, peerURL string) error {
	at := func(m Entry) bool { return m.PeerURL == peerURL }
	err := c.change(ctx, has(at), func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.MemberAddAsLearner(ctx, []string{peerURL})
		return err
	})
	if errors.Is(err, rpctypes.ErrMemberNotFound) { // ids are made of address and second: it has that of a removed entry
		return fmt.Errorf("%w; %w", ErrDisconnected, err)
	}
	return err
}

// has is a condition that an entry meets.
func has(is func(Entry) bool) func(Members) bool {
	return func(l Members) bool { return slices.ContainsFunc(l, is) }
}

// ErrNotReady says that a learner has not caught up with the leader yet.
var ErrNotReady = errors.New("the new member did not catch up with the leader in time")

// Promote makes a learner a voter, unless it is one.
func (c *Cluster) Promote(ctx context.Context, id uint64) error {
	votes := func(m Entry) bool { return m.ID == id && m.Voter }
	err := c.change(ctx, has(votes), func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.MemberPromote(ctx, id)
		return err
	})
	if errors.Is(err, rpctypes.ErrMemberLearnerNotReady) {
		return ErrNotReady
	}
	return err
}

// Remove takes a member out of the list, unless it is gone.
func (c *Cluster) Remove(ctx context.Context, id uint64) error {
	gone := func(l Members) bool { return len(l.Without(id)) == len(l) }
	return c.change(ctx, gone, func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.MemberRemove(ctx, id)
		return err
	})
}

// Update gives a member another peer URL, unless it has it.
func (c *Cluster) Update(ctx context.Context, id uint64, peerURL string) error {
	at := func(m Entry) bool { return m.ID == id && m.PeerURL == peerURL }
	return c.change(ctx, has(at), func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.MemberUpdate(ctx, id, []string{peerURL})
		return err
	})
}

// Lead transfers leadership to a member, unless it leads. Only the leader itself can.
func (c *Cluster) Lead(ctx context.Context, to uint64) error {
	leads := func(m Entry) bool { return m.ID == to && m.Leader }
	return c.change(ctx, has(leads), func(ctx context.Context, client *clientv3.Client) error {
		_, err := client.MoveLeader(ctx, to)
		return err
	})
}

// Corrupt returns the ids of members whose data differs from the others', as etcd's own checks found. Those that left
// may be among them.
func (c *Cluster) Corrupt(ctx context.Context) ([]uint64, error) {
	var errs []error
	for _, end := range c.ordered() {
		var ids []uint64
		err := c.on(ctx, end, func(ctx context.Context, client *clientv3.Client) error {
			res, err := client.AlarmList(ctx)
			if err != nil {
				return err
			}
			for _, a := range res.Alarms {
				if a.Alarm == etcdserverpb.AlarmType_CORRUPT {
					ids = append(ids, a.MemberID)
				}
			}
			return nil
		})
		if err == nil {
			return ids, nil
		}
		errs = append(errs, fmt.Errorf("request to etcd on %s failed: %w", end.Name, err))
	}
	err := errors.Join(errs...)
	if len(errs) > 1 {
		err = &attemptsError{cause: errs[0], all: err}
	}
	return nil, remedy.With(fmt.Errorf("cannot list etcd alarms: %w", err), remedy.Do("retry when all etcd members are healthy"))
}
