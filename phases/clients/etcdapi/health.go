package etcdapi

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

// Health is how one member is, in detail.
type Health struct {
	Name           string   `json:"name"`
	Role           string   `json:"role"` // Leader, Follower, Learner, Leaderless or Unreachable; of the last nothing else is known
	Version        string   `json:"version,omitempty"`
	Term           uint64   `json:"term,omitempty"`       // of raft
	Index          uint64   `json:"index,omitempty"`      // of raft
	Revision       int64    `json:"revision,omitempty"`   // of the data
	Behind         uint64   `json:"behind"`               // entries of the log that another member has applied and this one has not
	Bytes          int64    `json:"bytes,omitempty"`      // of the database file
	BytesInUse     int64    `json:"bytesInUse,omitempty"` // of these, that hold data
	Quota          int64    `json:"quota,omitempty"`      // that Bytes may reach
	Alarms         []string `json:"alarms"`               // as etcd words them
	SyncSeconds    float64  `json:"syncSeconds"`          // p99 WAL fsync latency since the member started
	CommitSeconds  float64  `json:"commitSeconds"`        // p99 backend commit latency since the member started
	LeaderChanges  int      `json:"leaderChanges"`        // that the member saw since it started
	UnreachedPeers []string `json:"unreachedPeers"`       // names
}

// What a member can be.
const (
	Leader      = "leader"
	Follower    = "follower"
	Learner     = "learner"
	Leaderless  = "leaderless" // it knows none: the quorum is lost, or elects one
	Unreachable = "unreachable"
)

// ReadHealth asks the member behind dial, which is one of list, for its state, and at metrics, an address on its host,
// for its metrics; empty: nobody can ask for them.
func ReadHealth(ctx context.Context, name string, dial Dial, cred Credentials, metrics string, list Members) (Health, error) {
	out := Health{Name: name, Role: Unreachable}
	c, err := reach(ctx, dial, cred)
	if err != nil {
		return out, err
	}
	defer c.Close()
	st, err := c.Status(ctx, endpoint)
	if err != nil {
		return out, err
	}
	out.Version, out.Term, out.Index, out.Revision = st.Version, st.RaftTerm, st.RaftAppliedIndex, st.Header.Revision
	out.Bytes, out.BytesInUse, out.Quota, out.Alarms = st.DbSize, st.DbSizeInUse, st.DbSizeQuota, st.Errors
	switch {
	case st.Leader == 0:
		out.Role = Leaderless
		out.Alarms = slices.DeleteFunc(out.Alarms, func(s string) bool { return s == rpctypes.ErrNoLeader.Error() })
	case st.IsLearner:
		out.Role = Learner
	case st.Leader == st.Header.MemberId:
		out.Role = Leader
	default:
		out.Role = Follower
	}
	if metrics == "" {
		return out, nil
	}
	seen, err := readMetrics(ctx, dial, metrics)
	if err != nil {
		return out, fmt.Errorf("cannot read metrics: %w", err)
	}
	out.setPace(seen)
	out.UnreachedPeers = list.Without(st.Header.MemberId).unreached(seen["etcd_network_active_peers"])
	return out, nil
}

// ReadPace asks a member at metrics, an address on the host behind dial, for the times of its disk and the changes of the
// leader alone: nothing else of what it returns is set.
func ReadPace(ctx context.Context, name string, dial Dial, metrics string) (Health, error) {
	out := Health{Name: name}
	seen, err := readMetrics(ctx, dial, metrics)
	out.setPace(seen)
	return out, err
}

func (h *Health) setPace(seen map[string]*dto.MetricFamily) {
	h.SyncSeconds = quantile(seen["etcd_disk_wal_fsync_duration_seconds"], 0.99)
	h.CommitSeconds = quantile(seen["etcd_disk_backend_commit_duration_seconds"], 0.99)
	for _, m := range seen["etcd_server_leader_changes_seen_total"].GetMetric() {
		h.LeaderChanges = int(m.GetCounter().GetValue())
	}
}

func readMetrics(ctx context.Context, dial Dial, address string) (map[string]*dto.MetricFamily, error) {
	client := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	res, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer res.Body.Close()
	if res.StatusCode != http.StatusOK {
		_, _ = io.Copy(io.Discard, res.Body)
		return nil, fmt.Errorf("%s returned %s", address, res.Status)
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	return parser.TextToMetricFamilies(res.Body)
}

// unreached are the members to which no connection is counted as active.
func (l Members) unreached(active *dto.MetricFamily) []string {
	var out []string
	for _, peer := range l {
		id := fmt.Sprintf("%x", peer.ID)
		reached := slices.ContainsFunc(active.GetMetric(), func(m *dto.Metric) bool {
			return m.GetGauge().GetValue() > 0 && slices.ContainsFunc(m.GetLabel(), func(p *dto.LabelPair) bool {
				return p.GetName() == "Remote" && p.GetValue() == id
			})
		})
		if !reached && peer.Started {
			out = append(out, peer.Name)
		}
	}
	return out
}

// quantile is the upper end of the histogram's bucket that holds the q-th part of what was counted; 0 where nothing was.
func quantile(f *dto.MetricFamily, q float64) float64 {
	for _, m := range f.GetMetric() {
		h := m.GetHistogram()
		for _, b := range h.GetBucket() {
			if total := float64(h.GetSampleCount()); total > 0 && float64(b.GetCumulativeCount()) >= q*total {
				return b.GetUpperBound()
			}
		}
	}
	return 0
}

// Hash is the digest of all keys of the member behind dial at a revision, and from which revision on it holds history:
// of members with the same history it is the same.
func Hash(ctx context.Context, dial Dial, cred Credentials, revision int64) (hash uint32, from int64, err error) {
	c, err := connect(ctx, dial, cred)
	if err != nil {
		return 0, 0, err
	}
	defer c.Close()
	res, err := c.HashKV(ctx, endpoint, revision)
	if err != nil {
		return 0, 0, err
	}
	return res.Hash, res.CompactRevision, nil
}
