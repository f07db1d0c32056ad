package main

// The election has two rules.
//
// A host keeps the address only while it can read the Lease. Reads are linearizable, so they verify that its API server
// reaches an etcd quorum. Unlike writes, they do not pass admission and do not need free space in etcd.
//
// A host takes the address only if it is vacant: the Lease is not being renewed, no host announces the address, and no host
// responds to an ARP probe. Among several candidates, the first to write the Lease wins. If no write succeeds, the candidate
// with the lowest MAC address wins, and it records itself in the Lease when writes succeed again.
//
// Version 1.0.0 of this command runs client-go's leader election on the same Lease. That elector cannot be used here,
// because it ends the term when writes fail.

import (
	"context"
	"errors"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"
)

const (
	leaseDuration = 5 * time.Second
	retryPeriod   = 300 * time.Millisecond
	// expiryDelay is how late Linux may remove an expired address (net/ipv4/devinet.c, check_lifetime).
	expiryDelay = 1300 * time.Millisecond

	// probePeriod is the interval of ARP probes, and how long the winner of the Lease waits for a response.
	probePeriod = 100 * time.Millisecond
	// writeGrace is how long candidates wait for a write of the Lease to select one of them.
	writeGrace = time.Second
	// claimDuration is how long a candidate without the Lease must probe without an objection.
	claimDuration = time.Second
)

// address is the virtual IP on this host.
type address interface {
	// Hold assigns and announces the address. The kernel removes it after lifetime, even if this process is killed or frozen.
	Hold(lifetime time.Duration) error
	Remove() error
	// Probe asks the network segment whether another host has the address.
	Probe() error
}

// sighting is the meaning of an ARP packet.
type sighting int

const (
	unrelated sighting = iota
	// announcement comes from the running service of a host that holds the address.
	announcement
	// objection comes from a kernel that still has the address, or from a candidate with a lower MAC address.
	objection
)

// elector decides whether this host holds the address.
type elector struct {
	leases         leaseClient
	name, identity string
	addr           address
	reads, writes  timeout
	unreadable     bool // the previous read failed

	mu      sync.Mutex
	failure error  // of the network interface
	abort   func() // cancels the write in progress; nil if there is none
	refused bool   // the last write failed
	version leaseVersion

	// Each time is that of the latest such event, or zero.
	changed   time.Time // a read showed a new version of the Lease
	announced time.Time // another host announced the address
	held      time.Time // a read began after which this host extended the address
	written   time.Time // this host wrote the Lease
	won       time.Time // this host acquired the Lease while it did not hold the address
	vacated   time.Time // the address became vacant
	probing   time.Time // a series of probes without an objection began
}

// campaign takes part in the election whenever the local API server is ready, until ctx ends or the interface fails.
func (e *elector) campaign(ctx context.Context, ready func(context.Context) error) error {
	for await(ctx, ready, func(err error) bool { return err == nil }) {
		term, end := context.WithCancel(ctx)
		var running sync.WaitGroup
		running.Go(func() {
			// An API server that shuts down fails /readyz while it still serves, which leaves time to release the Lease.
			await(term, ready, func(err error) bool { return err != nil && !errors.Is(err, context.DeadlineExceeded) })
			end()
		})
		err := e.serve(term, &running)
		end()
		e.mu.Lock()
		err = errors.Join(err, e.resign())
		e.mu.Unlock()
		running.Wait()
		if err != nil {
			return err
		}
		if err := e.release(context.WithoutCancel(ctx)); err != nil {
			klog.ErrorS(err, "Cannot release the Lease")
		}
	}
	return nil
}

// await probes until the result matches. It returns false if ctx ends first.
func await(ctx context.Context, probe func(context.Context) error, matches func(error) bool) bool {
	err := wait.PollUntilContextCancel(ctx, retryPeriod, true, func(ctx context.Context) (bool, error) {
		ctx, cancel := context.WithTimeout(ctx, maxReadTimeout)
		defer cancel()
		return matches(probe(ctx)), nil
	})
	return err == nil && ctx.Err() == nil
}

// serve reads the Lease and acts on it until ctx ends. Writes run in the background, so a slow one delays no read.
func (e *elector) serve(ctx context.Context, running *sync.WaitGroup) error {
	for ctx.Err() == nil {
		began, pause := time.Now(), retryPeriod
		lease, err := e.read(ctx)
		if err == nil {
			if pause, err = e.step(ctx, running, lease, began); err != nil {
				return err
			}
		} else if ctx.Err() == nil {
			e.readFailed(err)
		}
		e.unreadable = err != nil
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
	return nil
}

// readFailed cancels the write in progress once the address has expired. A late commit would displace the next holder.
func (e *elector) readFailed(err error) {
	if !e.unreadable {
		klog.ErrorS(err, "Cannot read the Lease")
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.abort != nil && !e.held.IsZero() && !recent(e.held) {
		e.abort()
	}
}

// step acts on a read that started at began, and returns the pause before the next read.
func (e *elector) step(ctx context.Context, running *sync.WaitGroup, lease *coordinationv1.Lease, began time.Time) (time.Duration, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.failure != nil {
		return 0, e.failure
	}
	version := versionOf(lease)
	if version != e.version {
		e.version, e.changed = version, time.Now()
		if version.holder == "" { // The holder has removed the address and released the Lease.
			e.announced = time.Time{}
		}
	}
	// A read that began before this host's last write may show the previous holder.
	foreign := version.holder != "" && version.holder != e.identity && !began.Before(e.written)
	owner := version.holder == e.identity && recent(e.written) && !e.won.IsZero()
	if foreign && recent(e.changed) || !recent(e.held) && !owner && recent(e.announced) {
		return retryPeriod, e.resign() // The address does not age while a virtual machine is paused.
	}
	e.startWrite(ctx, running, lease)
	if recent(e.held) {
		return retryPeriod, e.hold(began)
	}
	if e.vacated.IsZero() {
		e.vacated = time.Now()
	}
	// Any previous holder has seen the new Lease or lost its address by now. A response can only come from an ARP proxy.
	if owner && !recent(e.won) {
		return retryPeriod, e.hold(began)
	}
	needed := claimDuration
	if owner {
		needed = probePeriod
	} else if time.Since(e.vacated) < writeGrace {
		return probePeriod, nil
	}
	if e.probing.IsZero() {
		e.probing = time.Now()
	} else if time.Since(e.probing) >= needed && !e.unreadable { // A partition may have hidden an objection.
		return retryPeriod, e.hold(began)
	}
	return probePeriod, e.addr.Probe()
}

// recent reports whether an event is less than one Lease duration ago.
func recent(event time.Time) bool { return !event.IsZero() && time.Since(event) < leaseDuration }

// hold assigns the address so that it expires less than one Lease duration after began.
func (e *elector) hold(began time.Time) error {
	lifetime := time.Until(began.Add(leaseDuration - expiryDelay)).Truncate(time.Second)
	if lifetime <= 0 {
		return nil
	}
	if !recent(e.held) {
		klog.InfoS("Assigning the address", "leaseAcquired", recent(e.written))
	}
	e.held, e.won, e.vacated, e.probing = began, time.Time{}, time.Time{}, time.Time{}
	return e.addr.Hold(lifetime)
}

// resign removes the address and stops competing for it.
func (e *elector) resign() error {
	if recent(e.held) {
		klog.InfoS("Removing the address", "leaseHolder", e.version.holder)
	}
	if e.abort != nil {
		e.abort()
	}
	e.held, e.won, e.vacated, e.probing = time.Time{}, time.Time{}, time.Time{}, time.Time{}
	return e.addr.Remove()
}

// observe records an ARP packet. A holder that is not renewing the Lease yields to an announcement at once.
func (e *elector) observe(s sighting) {
	if s == unrelated {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.probing = time.Time{}
	if s != announcement {
		return
	}
	e.announced = time.Now()
	if recent(e.held) && !recent(e.written) {
		e.failure = errors.Join(e.failure, e.resign())
	}
}

// fail ends the campaign with an error of the network interface.
func (e *elector) fail(err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.failure = errors.Join(e.failure, err)
}

// startWrite acquires or renews the Lease in the background, unless a write is in progress.
func (e *elector) startWrite(ctx context.Context, running *sync.WaitGroup, lease *coordinationv1.Lease) {
	if e.abort != nil {
		return
	}
	ctx, abort := context.WithCancel(ctx)
	e.abort = abort
	running.Go(func() {
		defer abort()
		err := e.write(ctx, lease)
		e.mu.Lock()
		defer e.mu.Unlock()
		e.abort = nil
		switch {
		case err == nil:
			if !recent(e.held) && (e.won.IsZero() || !recent(e.written)) {
				e.won = time.Now()
			}
			e.written, e.refused = time.Now(), false
		case !e.refused && ctx.Err() == nil && !lostRace(err):
			e.refused = true
			klog.ErrorS(err, "Cannot write the Lease; ARP decides which host holds the address until a write succeeds")
		}
	})
}
