package session

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/storage/lock"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/prose"
)

const (
	watchPeriod = 2 * time.Second
	// pauseTimeout exceeds several renewals of the lock, with which a run learns of a pause.
	pauseTimeout = 45 * time.Second
)

// ActiveRun is the run that holds the cluster lock, or a command between two of its runs.
type ActiveRun struct {
	state.Holder
	Progress // zero until the run first renews its lock

	lock   lock.Options // selects the lock that shows it
	owners []lock.Owner
}

// shareProgress has a lock publish the progress of the run, and pass on a request to pause.
func (s Session) shareProgress(o *lock.Options) {
	if s.Report == nil {
		return
	}
	o.Pause = s.Report.pause
	o.Progress = func() []byte {
		p := s.Report.progress()
		p.Current, p.Waiting = prose.Abridge(5, p.Current), fmt.Sprintf("%.300s", s.Filter.Message(p.Waiting))
		line, _ := json.Marshal(p) // It has only strings and numbers.
		return line
	}
}

// withControlPlanes calls do with connections to the control planes of the spec.
func (s Session) withControlPlanes(ctx context.Context, do func([]host.Host) error) error {
	inv, err := s.Inventory(ctx)
	if err != nil {
		return err
	}
	pool := host.NewPool(inv, s.Login)
	defer func() { _ = pool.Close() }()
	hosts, err := ControlPlanes(pool, inv)
	if err != nil {
		return err
	}
	return do(hosts)
}

// activeRun returns nil if no host shows a run, or a command between its runs. A host that does not respond counts as unlocked.
func (s Session) activeRun(ctx context.Context, hosts []host.Host) (_ *ActiveRun, err error) {
	for _, which := range []lock.Options{{}, {File: presenceFile}} {
		var owners []lock.Owner
		owners, err = s.owners(ctx, hosts, which)
		if owners = slices.DeleteFunc(owners, func(o lock.Owner) bool { return o.Holder.Over() }); len(owners) > 0 {
			run := &ActiveRun{Holder: owners[0].Holder, lock: which, owners: owners}
			_ = json.Unmarshal(owners[0].Progress, &run.Progress) // Runs of earlier releases publish none.
			return run, nil
		}
	}
	return nil, err
}

// Watch shows the run that holds the cluster lock at intervals, until it ends or show returns false.
func (s Session) Watch(ctx context.Context, show func(ActiveRun) bool) error {
	return s.withControlPlanes(ctx, func(hosts []host.Host) error {
		for ticks := time.Tick(watchPeriod); ; {
			if run, _ := s.activeRun(ctx, hosts); run == nil || !show(*run) { // status reports the unreachable hosts.
				return ctx.Err()
			}
			select {
			case <-ticks:
			case <-ctx.Done():
			}
		}
	})
}

// Pause asks the run that holds the cluster lock to start no further host. It returns that run as soon as the run has
// accepted the request, or nil if there is none. The run records the operator and the reason, which may be empty.
func (s Session) Pause(ctx context.Context, reason string) (run *ActiveRun, err error) {
	note := s.pauseNote(reason)
	err = s.withControlPlanes(ctx, func(hosts []host.Host) error {
		var unread error
		accepted := health.Condition{Name: "the run accepts the pause", Timeout: pauseTimeout, Every: watchPeriod, Check: func(ctx context.Context) error {
			now, err := s.activeRun(ctx, hosts)
			if unread = err; now == nil { // The run may have ended because of the request.
				return nil
			}
			if run = now; run.Pausing {
				return nil
			}
			for _, owner := range run.owners {
				err = errors.Join(err, lock.RequestPause(ctx, hostOf(hosts, owner), owner, note, run.lock))
			}
			return errors.Join(errors.New("it has not responded"), err)
		}}
		if err := health.Wait(ctx, []health.Condition{accepted}, "pause", event.Discard); err != nil {
			return fmt.Errorf("cannot pause the run, which may be of an earlier release: %w", err)
		}
		return unread
	})
	return run, err
}

func hostOf(hosts []host.Host, owner lock.Owner) host.Host {
	return hosts[slices.IndexFunc(hosts, func(h host.Host) bool { return h.Name() == owner.Host })]
}
