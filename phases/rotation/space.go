package rotation

import (
	"context"
	"errors"
	"math"

	"clusterctl/phases/access"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// etcdSpace keeps a bulk write within etcd's quota. Each write leaves the previous revision behind until a compaction.
type etcdSpace struct {
	free    func(context.Context) int64 // see freeQuota
	compact func(context.Context) error
	budget  int64 // bytes until the next compaction
	started bool
}

func newEtcdSpace(e *access.Clients) *etcdSpace {
	if e.Cluster.Inventory.ExternalEtcd { // Other clusters may need its history.
		return &etcdSpace{budget: math.MaxInt64}
	}
	return &etcdSpace{free: func(ctx context.Context) int64 { return freeQuota(ctx, e) }, compact: e.CompactEtcd}
}

// freeQuota returns the unused quota of the fullest member that responds, less a reserve of 2% for the cluster's other writes.
func freeQuota(ctx context.Context, e *access.Clients) int64 {
	free := int64(math.MaxInt64)
	for _, name := range e.EtcdNames() {
		asked, cancel := timescale.WithTimeout(ctx, access.EtcdPatience)
		s, err := e.EtcdMember(asked, name)
		if cancel(); err == nil && s.Quota > 0 {
			free = min(free, s.Quota-s.Quota/50-s.DBSizeInUse)
		}
	}
	return free
}

// amplification is the space that a rewritten byte can need until its previous revision is gone. A compaction copies
// each page from which it deletes a key, and such a page has several other values.
const amplification = 8

// reserve returns nil if an object of that size may be written.
func (s *etcdSpace) reserve(ctx context.Context, size int) error {
	const overhead = 1024 // the key, the encryption envelope and etcd's metadata
	need := int64(size) + overhead
	if s.budget < need && !s.started {
		s.budget, s.started = s.free(ctx)/amplification, true
	}
	if s.budget < need {
		if err := s.compact(ctx); err != nil {
			return err
		}
		s.budget = s.free(ctx) / amplification
	}
	if s.budget < need {
		return remedy.With(errors.New("etcd's quota has no room to write the remaining Secrets, so the previous key is kept"),
			"raise spec.etcd.quota or delete unused objects, then run the same command again")
	}
	s.budget -= need
	return nil
}
