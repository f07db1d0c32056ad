package check

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/fanout"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// ShrunkQuota names members that the plan restarts with a smaller quota than their databases have reached: the first of
// them to start ends all writes.
func ShrunkQuota(ctx context.Context, e *engine.Env, planned []engine.Planned) []finding.Finding {
	var out []finding.Finding
	quota := e.Cluster.Spec.EtcdQuota()
	for s := range engine.Each(planned) {
		if s.Verb != plan.Restart || s.Key.Name != "etcd.service" {
			continue
		}
		st, err := e.EtcdMember(ctx, s.Key.Host)
		if err != nil || st.Quota <= quota || st.DBSize < quota { // one that does not answer is waited for before the restart
			continue
		}
		out = append(out, finding.Finding{Host: s.Key.Host, Check: "etcd-space", Severity: finding.SeverityError,
			Message: fmt.Sprintf("the etcd database uses %d MiB, so a spec.etcd.quota of %d MiB would block all writes", st.DBSize>>20, quota>>20),
			Remedy:  remedy.Do("set a larger quota, or free unused space first").Run("clusterctl", "etcd", "defrag", e.Cluster.Spec.Path)})
	}
	return out
}

const (
	slowSync       = 0.010 // seconds; etcd, "Hardware recommendations"
	restless       = 3     // leader changes since a member started
	latencyTimeout = 20 * time.Second
)

// EtcdLatency warns of a member that is too slow for the others, or they for it.
func EtcdLatency(m etcdapi.Health) (out []finding.Finding) {
	if m.SyncSeconds > slowSync {
		out = append(out, finding.Finding{Host: m.Name, Check: "etcd-members", Severity: finding.SeverityWarning, Scope: finding.Scope{Class: "slow disk"},
			Message: fmt.Sprintf("etcd's p99 WAL fsync latency is %.0f ms; 10 ms or less is recommended", m.SyncSeconds*1000),
			Remedy:  remedy.Do("move etcd to a faster or dedicated disk")})
	}
	if m.LeaderChanges > restless {
		out = append(out, finding.Finding{Host: m.Name, Check: "etcd-members", Severity: finding.SeverityWarning, Scope: finding.Scope{Class: "leader changes"},
			Message: fmt.Sprintf("the etcd leader changed %d times since this member started, which suggests slow disks or network links", m.LeaderChanges)})
	}
	return out
}

// slowEtcd warns of members that are slow. It asks them for nothing that a status or the way to an upgrade asks for.
func slowEtcd(ctx context.Context, e *engine.Env) []finding.Finding {
	if e.Cluster.Inventory.ExternalEtcd {
		return nil // nobody can ask for its metrics
	}
	names := e.EtcdNames()
	found := make([][]finding.Finding, len(names))
	_ = fanout.Each(ctx, len(names), names, func(i int, name string) error {
		ctx, cancel := timescale.WithTimeout(ctx, latencyTimeout)
		defer cancel()
		if h, err := e.Hosts.Get(name); err == nil {
			m, _ := etcdapi.ReadPace(ctx, name, h.Dial, components.HostPort("127.0.0.1", components.EtcdMetricsPort)) // one that does not answer is known by then
			found[i] = EtcdLatency(m)
		}
		return nil
	})
	return slices.Concat(found...)
}

// faultTolerance warns if etcd cannot lose a member.
func faultTolerance(_ context.Context, e *engine.Env) []finding.Finding {
	members := e.Cluster.Inventory.Members()
	if len(members) == 2 {
		return []finding.Finding{e.Cluster.TwoMembers()}
	}
	if len(members) != 1 {
		return nil
	}
	return []finding.Finding{{Host: members[0].Name, Check: "etcd-members", Severity: finding.SeverityWarning,
		Message: "etcd has 1 member and no fault tolerance", Remedy: remedy.Do("run etcd on three hosts for high availability (docs/guides/scaling.md)")}}
}

// etcdDataOnWorkers warns of data that a host kept when it was removed as an etcd member.
func etcdDataOnWorkers(_ context.Context, in Input) (out []finding.Finding) {
	for _, h := range in.Cluster.Inventory.Workers() {
		if kept := in.Observed.Reports[h.Name].KeptEtcd; len(kept) > 0 {
			out = append(out, finding.Finding{Host: h.Name, Check: "etcd-members", Severity: finding.SeverityWarning,
				Message: "this worker has etcd data from an earlier role, which contains every API object: " + strings.Join(kept, ", "),
				Remedy:  remedy.Do("delete these directories if you no longer need the data")})
		}
	}
	return out
}
