package rekey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"time"

	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/model/access"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// etcd's quota limits the size of a bbolt file. A transaction copies each leaf that it changes, and appends the copy to the
// file unless enough contiguous pages are free. Freed pages stay in use until earlier reads end. The limits below therefore
// assume that no page is reused. They count values, and follow from bbolt's node.go: a leaf that exceeds a page is split
// into pairs once it has five values, and a leaf with one value left is merged with its neighbor.
const (
	// writeCopies is how often a new value is copied until its leaf is no longer the last one.
	writeCopies = 5
	// compactionCopies is what the compaction of one revision can copy. It changes two leaves, one at the previous value
	// and one at the new value, and each can be merged with a leaf of four.
	compactionCopies = 2 * 5
)

const (
	defaultLargestValue = 3 << 19 // etcd's --max-request-bytes
	maxBatch            = 1000
	compactionTimeout   = 10 * time.Minute
)

// etcdUsage is the state of the fullest member's database, in bytes.
type etcdUsage struct {
	room  int64 // by which the file may grow
	inUse int64
}

// database is the part of etcd that etcdSpace needs.
type database interface {
	// usage includes the effect of all earlier writes and compactions.
	usage(context.Context) (etcdUsage, error)
	history(context.Context) (oldest, current int64, err error)
	compact(ctx context.Context, revision int64) error
}

// etcdSpace keeps a bulk write within etcd's quota. After each batch, there is room to compact all of its writes at once,
// as an API server may do at any time.
type etcdSpace struct {
	db           database // nil for an external etcd, whose history other clusters may need
	largestValue int64
	compacted    bool  // the history from before the first write is gone
	written      int64 // since the last compaction
}

func newEtcdSpace(e *access.Clients) *etcdSpace {
	if e.Cluster.Inventory.ExternalEtcd {
		return &etcdSpace{}
	}
	configured, _ := strconv.ParseInt(e.Cluster.Spec.Spec.Etcd.Args["max-request-bytes"], 10, 64) // Zero if it is not set.
	return &etcdSpace{db: members{e}, largestValue: max(configured, defaultLargestValue)}
}

// admit returns how many of the remaining Secrets fit, and compacts etcd if none does.
func (s *etcdSpace) admit(ctx context.Context, remaining int) (int, error) {
	if s.db == nil {
		return maxBatch, nil
	}
	usage, err := s.db.usage(ctx)
	if err == nil && s.fitting(usage) == 0 {
		usage, err = s.compact(ctx, usage)
	}
	if err != nil {
		return 0, err
	}
	n := min(s.fitting(usage), int64(remaining), maxBatch)
	if n == 0 {
		return 0, noRoom()
	}
	s.written += n
	return int(n), nil
}

// fitting returns how many writes fit together with the next compaction.
func (s *etcdSpace) fitting(usage etcdUsage) int64 {
	n := (usage.room - usage.inUse) / ((writeCopies + 1) * s.largestValue) // No compaction copies more than all data.
	if s.compacted {
		n = max(n, (usage.room/s.largestValue-s.written*compactionCopies)/(writeCopies+compactionCopies))
	}
	return max(n, 0)
}

// compact discards the history, and returns the new usage. No room was reserved for the history from before the first
// write, which can have a revision in every leaf, so that part is discarded in steps that fit.
func (s *etcdSpace) compact(ctx context.Context, usage etcdUsage) (etcdUsage, error) {
	oldest, target, err := s.db.history(ctx)
	for err == nil && oldest < target {
		revision := target
		if !s.compacted && usage.room < usage.inUse {
			revision = min(target, oldest+usage.room/(compactionCopies*s.largestValue))
		}
		if revision <= oldest {
			return usage, noRoom()
		}
		if err := s.db.compact(ctx, revision); err != nil {
			return usage, err
		}
		if usage, err = s.db.usage(ctx); err != nil || revision == target {
			break
		}
		oldest, _, err = s.db.history(ctx) // An API server may have compacted further.
	}
	s.compacted, s.written = true, 0
	return usage, err
}

func noRoom() error {
	return remedy.With(errors.New("etcd's quota has no room to write the remaining Secrets, so the previous key is kept"),
		remedy.Do("reclaim space").Run("clusterctl", "etcd", "defrag", "SPEC").Then("or raise spec.etcd.quota").Then("then run the same command again"))
}

// members is the database of a cluster's own etcd.
type members struct{ *access.Clients }

// usage keeps 2% of the quota for the cluster's other writes. It needs every member, because each has a file of its own,
// and one full member stops all writes.
func (m members) usage(ctx context.Context) (etcdUsage, error) {
	usage := etcdUsage{room: math.MaxInt64}
	for _, name := range m.EtcdNames() {
		var status etcdapi.Status
		err := m.compactOn(ctx, name, 1) // This discards nothing, but waits for the member's pending changes.
		if err == nil {
			status, err = m.EtcdMember(ctx, name)
		}
		if err != nil {
			return usage, host.At(name, fmt.Errorf("cannot measure etcd's database, so the previous key is kept: %w", err))
		}
		quota := cmp.Or(status.Quota, m.Cluster.Spec.EtcdQuota()) // etcd reports it since 3.6.
		usage = etcdUsage{room: min(usage.room, quota-quota/50-status.DBSize), inUse: max(usage.inUse, status.DBSizeInUse)}
	}
	return usage, nil
}

func (m members) history(ctx context.Context) (oldest, current int64, err error) {
	dial, cred, err := m.EtcdOn(m.EtcdNames()[0])
	if err != nil {
		return 0, 0, err
	}
	ctx, cancel := timescale.WithTimeout(ctx, compactionTimeout)
	defer cancel()
	return etcdapi.History(ctx, dial, cred)
}

func (m members) compact(ctx context.Context, revision int64) error {
	return m.compactOn(ctx, m.EtcdNames()[0], revision)
}

func (m members) compactOn(ctx context.Context, name string, revision int64) error {
	dial, cred, err := m.EtcdOn(name)
	if err != nil {
		return err
	}
	ctx, cancel := timescale.WithTimeout(ctx, compactionTimeout)
	defer cancel()
	return etcdapi.CompactTo(ctx, dial, cred, revision)
}
