package main

import (
	"context"
	"errors"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/klog/v2"
)

const (
	leaseDuration = 5 * time.Second
	renewDeadline = 4 * time.Second
	retryPeriod   = 300 * time.Millisecond
	// expiryDelay is how late Linux may remove an expired address (net/ipv4/devinet.c, check_lifetime).
	expiryDelay = 1300 * time.Millisecond

	minTimeout = 500 * time.Millisecond
	maxTimeout = 2 * time.Second
)

// address is the virtual IP on this host.
type address interface {
	// Hold assigns the address. The kernel removes it after lifetime, even if this process is killed or frozen.
	Hold(lifetime time.Duration) error
	Remove() error
}

// campaign takes part in the election whenever the local API server is ready, until ctx ends or the interface fails.
func campaign(ctx context.Context, lease resourcelock.Interface, addr address, ready func(context.Context) error) error {
	for await(ctx, ready, func(err error) bool { return err == nil }) {
		term, end := context.WithCancel(ctx)
		lock := &addressLock{Interface: lease, addr: addr, abort: end}
		go func() {
			// An API server that shuts down fails /readyz while it still serves, which leaves time to release the Lease.
			await(term, ready, func(err error) bool { return err != nil && !errors.Is(err, context.DeadlineExceeded) })
			end()
		}()
		leaderelection.RunOrDie(term, leaderelection.LeaderElectionConfig{
			Lock: lock, LeaseDuration: leaseDuration, RenewDeadline: renewDeadline, RetryPeriod: retryPeriod,
			Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: func(context.Context) {}, OnStoppedLeading: func() {}},
		})
		end()
		if err := addr.Remove(); err != nil {
			return err
		}
		if err := release(context.WithoutCancel(ctx), lease); err != nil {
			klog.ErrorS(err, "Cannot release the Lease")
		}
		if lock.failure != nil {
			return lock.failure
		}
	}
	return nil
}

// await probes until the result matches. It returns false if ctx ends first.
func await(ctx context.Context, probe func(context.Context) error, matches func(error) bool) bool {
	err := wait.PollUntilContextCancel(ctx, retryPeriod, true, func(ctx context.Context) (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, maxTimeout)
		defer cancel()
		return matches(probe(ctx)), nil
	})
	return err == nil && ctx.Err() == nil
}

// release frees the Lease if this host holds it. ReleaseOnCancel decides by the last holder that it observed, so after a
// partition it could free the Lease of another host.
func release(ctx context.Context, lease resourcelock.Interface) error {
	ctx, cancel := context.WithTimeout(ctx, maxTimeout)
	defer cancel()
	record, _, err := lease.Get(ctx)
	if err != nil || record.HolderIdentity != lease.Identity() {
		return err
	}
	record.HolderIdentity = ""
	return lease.Update(ctx, *record)
}

// addressLock extends the address with each write of the Lease, so that the address always expires before the Lease.
type addressLock struct {
	resourcelock.Interface
	addr          address
	reads, writes timeout
	abort         func()
	failure       error // of the interface
}

func (l *addressLock) Get(ctx context.Context) (record *resourcelock.LeaderElectionRecord, raw []byte, err error) {
	err = l.reads.limit(ctx, func(ctx context.Context) (err error) {
		record, raw, err = l.Interface.Get(ctx)
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	if record.HolderIdentity != l.Identity() { // The address does not age while a virtual machine is paused.
		err = l.check(l.addr.Remove())
	}
	// The elector detects renewals by comparing raw, whose timestamps have whole seconds only.
	return record, strconv.AppendInt(raw, record.RenewTime.UnixMicro(), 10), err
}

func (l *addressLock) Create(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.renew(ctx, func(ctx context.Context) error { return l.Interface.Create(ctx, record) })
}

func (l *addressLock) Update(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.renew(ctx, func(ctx context.Context) error { return l.Interface.Update(ctx, record) })
}

func (l *addressLock) renew(ctx context.Context, write func(context.Context) error) error {
	expires := time.Now().Add(leaseDuration - expiryDelay)
	if err := l.writes.limit(ctx, write); err != nil {
		return err
	}
	lifetime := time.Until(expires).Truncate(time.Second)
	if lifetime <= 0 {
		return context.DeadlineExceeded
	}
	return l.check(l.addr.Hold(lifetime))
}

// check ends the term if the interface has failed.
func (l *addressLock) check(err error) error {
	if err != nil {
		l.failure = err
		l.abort()
	}
	return err
}

// timeout follows the latency of requests. A request that the API server sends to a dead etcd member hangs and must be
// repeated soon, but a slow etcd must not fail every request.
type timeout struct{ last time.Duration }

func (t *timeout) limit(ctx context.Context, request func(context.Context) error) error {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, min(max(2*t.last, minTimeout), maxTimeout))
	defer cancel()
	err := request(ctx)
	t.last = time.Since(began)
	return err
}
