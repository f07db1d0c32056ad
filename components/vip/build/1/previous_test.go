package main

import (
	"context"
	"strconv"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coordinationclient "k8s.io/client-go/kubernetes/typed/coordination/v1"
	"k8s.io/client-go/tools/leaderelection"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
)

// joinPrevious adds a host that runs the election of version 1.0.0: it assigns the address after each write of the Lease,
// and ignores ARP.
func (s *segment) joinPrevious(t *testing.T) *fakeHost {
	h, ctx := s.add(t)
	lock := &previousLock{host: h, Interface: &resourcelock.LeaseLock{
		LeaseMeta: metav1.ObjectMeta{Name: "vip"}, Client: h, LockConfig: resourcelock.ResourceLockConfig{Identity: h.name},
	}}
	go func() {
		for ctx.Err() == nil {
			leaderelection.RunOrDie(ctx, leaderelection.LeaderElectionConfig{
				Lock: lock, LeaseDuration: 5 * time.Second, RenewDeadline: 4 * time.Second, RetryPeriod: 300 * time.Millisecond,
				Callbacks: leaderelection.LeaderCallbacks{OnStartedLeading: func(context.Context) {}, OnStoppedLeading: func() {}},
			})
			_ = h.Remove()
		}
	}()
	return h
}

func (h *fakeHost) Leases(string) coordinationclient.LeaseInterface { return h }

type previousLock struct {
	resourcelock.Interface
	host *fakeHost
}

func (l *previousLock) Get(ctx context.Context) (*resourcelock.LeaderElectionRecord, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	record, raw, err := l.Interface.Get(ctx)
	if err != nil {
		return nil, nil, err
	}
	if record.HolderIdentity != l.Identity() {
		err = l.host.Remove()
	}
	return record, strconv.AppendInt(raw, record.RenewTime.UnixMicro(), 10), err
}

func (l *previousLock) Create(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.renew(ctx, record, l.Interface.Create)
}

func (l *previousLock) Update(ctx context.Context, record resourcelock.LeaderElectionRecord) error {
	return l.renew(ctx, record, l.Interface.Update)
}

func (l *previousLock) renew(ctx context.Context, record resourcelock.LeaderElectionRecord, write func(context.Context, resourcelock.LeaderElectionRecord) error) error {
	expires := time.Now().Add(leaseDuration - expiryDelay)
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	if err := write(ctx, record); err != nil {
		return err
	}
	return l.host.Hold(time.Until(expires).Truncate(time.Second))
}
