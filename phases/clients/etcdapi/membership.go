package etcdapi

import (
	"context"
	"time"
)

// Membership reads and changes etcd's member list.
type Membership interface {
	List(ctx context.Context, patience time.Duration) (Members, error)
	Agreed(ctx context.Context, patience time.Duration) (Members, error)
	Add(ctx context.Context, peerURL string) error
	Promote(ctx context.Context, id uint64) error
	Remove(ctx context.Context, id uint64) error
	Update(ctx context.Context, id uint64, peerURL string) error
	Lead(ctx context.Context, to uint64) error
	Corrupt(ctx context.Context) ([]uint64, error)
	DisarmCorrupt(ctx context.Context, id uint64) error
}

var _ Membership = (*Cluster)(nil)
