package main

import (
	"context"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/client-go/util/retry"
)

const (
	minTimeout     = 500 * time.Millisecond
	maxReadTimeout = 2 * time.Second
	// maxWriteTimeout exceeds the longest timeout of an admission webhook, which is 30 seconds.
	maxWriteTimeout = 35 * time.Second
)

// leaseClient is the part of the Lease API that the election uses.
type leaseClient interface {
	Get(context.Context, string, metav1.GetOptions) (*coordinationv1.Lease, error)
	Create(context.Context, *coordinationv1.Lease, metav1.CreateOptions) (*coordinationv1.Lease, error)
	Update(context.Context, *coordinationv1.Lease, metav1.UpdateOptions) (*coordinationv1.Lease, error)
}

// leaseVersion changes with each renewal, but not with an edit of the Lease's metadata.
type leaseVersion struct {
	holder  string
	renewed int64
}

func versionOf(lease *coordinationv1.Lease) leaseVersion {
	record := resourcelock.LeaseSpecToLeaderElectionRecord(&lease.Spec)
	return leaseVersion{record.HolderIdentity, record.RenewTime.UnixMicro()}
}

// read returns the Lease. It has no resource version if it does not exist.
func (e *elector) read(ctx context.Context) (lease *coordinationv1.Lease, err error) {
	err = e.reads.limit(ctx, maxReadTimeout, func(ctx context.Context) (err error) {
		lease, err = e.leases.Get(ctx, e.name, metav1.GetOptions{})
		return err
	})
	if apierrors.IsNotFound(err) {
		return &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: e.name}}, nil
	}
	return lease, err
}

// write records this host as the holder, unless the Lease has changed since it was read.
func (e *elector) write(ctx context.Context, lease *coordinationv1.Lease) error {
	record, now := resourcelock.LeaseSpecToLeaderElectionRecord(&lease.Spec), metav1.Now()
	if record.HolderIdentity != e.identity {
		record.HolderIdentity, record.AcquireTime = e.identity, now
		record.LeaderTransitions++
	}
	record.RenewTime, record.LeaseDurationSeconds = now, int(leaseDuration.Seconds())
	lease.Spec = resourcelock.LeaderElectionRecordToLeaseSpec(record)
	return e.writes.limit(ctx, maxWriteTimeout, func(ctx context.Context) (err error) {
		if lease.ResourceVersion == "" {
			_, err = e.leases.Create(ctx, lease, metav1.CreateOptions{})
		} else {
			_, err = e.leases.Update(ctx, lease, metav1.UpdateOptions{})
		}
		return err
	})
}

// lostRace reports whether a write failed because another write came first.
func lostRace(err error) bool { return apierrors.IsConflict(err) || apierrors.IsAlreadyExists(err) }

// release frees the Lease if this host holds it. A cancelled renewal may still be committed and cause a conflict.
func (e *elector) release(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, maxReadTimeout)
	defer cancel()
	return retry.RetryOnConflict(retry.DefaultRetry, func() error {
		lease, err := e.read(ctx)
		if err != nil || versionOf(lease).holder != e.identity {
			return err
		}
		lease.Spec.HolderIdentity = new("")
		_, err = e.leases.Update(ctx, lease, metav1.UpdateOptions{})
		return err
	})
}

// timeout follows the latency of requests. A request that the API server sends to a dead etcd member hangs and must be
// repeated soon, but a slow etcd or webhook must not fail every request.
type timeout struct{ last time.Duration }

func (t *timeout) limit(ctx context.Context, longest time.Duration, request func(context.Context) error) error {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, min(max(2*t.last, minTimeout), longest))
	defer cancel()
	err := request(ctx)
	t.last = time.Since(began)
	return err
}
