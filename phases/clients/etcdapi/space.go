package etcdapi

import (
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// Defragment has the member behind dial write its database again without the space that it does not use. It answers
// nobody until that is done.
func Defragment(ctx context.Context, dial Dial, cred Credentials) error {
	c, err := connect(ctx, dial, cred)
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := c.Defragment(ctx, endpoint); err != nil {
		return fmt.Errorf("cannot defragment etcd: %w", err)
	}
	return nil
}

// Compact has etcd drop the history before the revision that it is at, which API servers do every few minutes, too. It
// returns when the space is free for other data, which takes minutes where there is much.
func Compact(ctx context.Context, dial Dial, cred Credentials) error {
	c, err := connect(ctx, dial, cred)
	if err != nil {
		return err
	}
	defer c.Close()
	st, err := c.Status(ctx, endpoint)
	if err == nil {
		_, err = c.Compact(ctx, st.Header.Revision, clientv3.WithCompactPhysical())
	}
	if err != nil && !errors.Is(err, rpctypes.ErrCompacted) { // else an API server was first
		return fmt.Errorf("cannot compact etcd: %w", err)
	}
	return nil
}

// CompactTo discards the history before a revision. It returns when the member has finished every compaction and has
// committed every earlier write, even if that history was already gone (etcd, server/storage/mvcc, updateCompactRev).
func CompactTo(ctx context.Context, dial Dial, cred Credentials, revision int64) error {
	c, err := connect(ctx, dial, cred)
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	if _, err := c.Compact(ctx, revision, clientv3.WithCompactPhysical()); err != nil && !errors.Is(err, rpctypes.ErrCompacted) {
		return fmt.Errorf("cannot compact etcd: %w", err)
	}
	return nil
}

// History returns the oldest revision that has not been compacted, and the current one.
func History(ctx context.Context, dial Dial, cred Credentials) (oldest, current int64, err error) {
	c, err := connect(ctx, dial, cred)
	if err != nil {
		return 0, 0, err
	}
	defer func() { _ = c.Close() }()
	const anyKey = "clusterctl"
	now, err := c.Get(ctx, anyKey)
	if err != nil {
		return 0, 0, fmt.Errorf("cannot read etcd's revision: %w", err)
	}
	oldest, current = 1, now.Header.Revision
	for readable := current; oldest < readable; { // No request returns the revision of the last compaction.
		middle := oldest + (readable-oldest)/2
		switch _, err := c.Get(ctx, anyKey, clientv3.WithRev(middle), clientv3.WithSerializable()); {
		case err == nil:
			readable = middle
		case errors.Is(err, rpctypes.ErrCompacted):
			oldest = middle + 1
		default:
			return 0, 0, fmt.Errorf("cannot read etcd's history: %w", err)
		}
	}
	return oldest, current, nil
}

// Disarm ends the alarms that keep a full etcd from taking writes. It does nothing when there are none.
func Disarm(ctx context.Context, dial Dial, cred Credentials) error {
	c, err := connect(ctx, dial, cred)
	if err != nil {
		return err
	}
	defer c.Close()
	list, err := c.AlarmList(ctx)
	if err != nil {
		return fmt.Errorf("cannot list etcd alarms: %w", err)
	}
	for _, a := range list.Alarms {
		if a.Alarm != etcdserverpb.AlarmType_NOSPACE {
			continue
		}
		if _, err := c.AlarmDisarm(ctx, (*clientv3.AlarmMember)(a)); err != nil {
			return fmt.Errorf("cannot clear the etcd NOSPACE alarm: %w", err)
		}
	}
	return nil
}
