package troubleshoot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// EtcdStatus describes the members of a cluster's etcd.
type EtcdStatus struct {
	Quorum   string // how many members may fail
	Members  []etcdapi.Health
	Findings []finding.Finding

	list etcdapi.Members
}

// Verdict returns a *status.Problem if a finding is an error.
func (e EtcdStatus) Verdict() error { return verdictOf(e.Findings) }

const memberWait = 20 * time.Second

// Etcd queries every member through its own host. It needs neither the API nor a bundle.
func Etcd(ctx context.Context, s session.Session) (out EtcdStatus, err error) {
	err = run.Read(ctx, s, func(e *engine.Env) error {
		if out, err = EtcdMembers(ctx, s, e); err == nil {
			out.Findings = append(out.Findings, check.JudgeEtcdData(s.Spec.Path, out.list, e.CompareEtcd(ctx, out.list))...)
		}
		return err
	})
	return out, err
}

// externalRemedy is the remedy for any problem of an external etcd.
var externalRemedy = remedy.Do("ask the etcd administrator to check the member and its connectivity from the control plane")

// EtcdMembers returns the health of each member, without comparing their data.
func EtcdMembers(ctx context.Context, s session.Session, e *engine.Env) (out EtcdStatus, err error) {
	list, err := e.Etcd().List(ctx, access.EtcdPatience)
	if errors.Is(err, access.ErrNoControlPlane) {
		return out, fmt.Errorf("cannot list etcd members: %w", access.ErrNoControlPlane)
	}
	if err != nil && e.Cluster.Inventory.ExternalEtcd {
		return out, remedy.With(err, externalRemedy)
	}
	if err != nil {
		return out, remedy.With(err, outageRemedy(ctx, s, e))
	}
	out.Quorum, out.list = quorum(list), list
	if list.Lost() {
		out.Findings = append(out.Findings, finding.Finding{Check: "etcd-members", Severity: finding.SeverityError, Message: "the quorum is lost", Remedy: outageRemedy(ctx, s, e)})
	}
	names := e.EtcdNames()
	out.Members = make([]etcdapi.Health, len(names))
	errs := make([]error, len(names))
	_ = fanout.Each(ctx, s.Parallel, names, func(i int, name string) error {
		ctx, cancel := timescale.WithTimeout(ctx, memberWait)
		defer cancel()
		out.Members[i], errs[i] = readHealth(ctx, e, name, list)
		return nil
	})
	newest := slices.MaxFunc(out.Members, func(a, b etcdapi.Health) int { return cmp.Compare(a.Index, b.Index) })
	for i, m := range out.Members {
		if m.Role != etcdapi.Unreachable {
			out.Members[i].Behind = newest.Index - m.Index
		}
		out.Findings = append(out.Findings, judgeMember(s.Spec.Path, out.Members[i], errs[i])...)
	}
	for i := range out.Findings {
		if e.Cluster.Inventory.ExternalEtcd {
			out.Findings[i].Remedy = externalRemedy
		}
	}
	return out, ctx.Err()
}

// outageRemedy returns the remedy for an etcd without a quorum.
func outageRemedy(ctx context.Context, s session.Session, e *engine.Env) remedy.Steps {
	sources := s.Backups().Sources(ctx, e.Clients)
	if unread := sources.Unread(); unread != "" {
		s.Warnf("backup", "%s", unread)
	}
	restore := cluster.RestoreCommand(s.Spec.Path, sources.From())
	return remedy.Do("start the stopped members").Run("clusterctl", "up", s.Spec.Path).Then("if they are lost, restore the newest data").Run(restore...)
}

// metricsAddress is where a member serves its metrics, on its own host.
var metricsAddress = components.HostPort("127.0.0.1", components.EtcdMetricsPort)

func readHealth(ctx context.Context, e *engine.Env, name string, list etcdapi.Members) (etcdapi.Health, error) {
	dial, cred, err := e.EtcdOn(name)
	if err != nil {
		return etcdapi.Health{Name: name, Role: etcdapi.Unreachable}, err
	}
	metrics := metricsAddress
	if e.Cluster.Inventory.ExternalEtcd {
		metrics = ""
	}
	return etcdapi.ReadHealth(ctx, name, dial, cred, metrics, list)
}

// quorum says how many members may fail.
func quorum(l etcdapi.Members) string {
	alive, members := l.Alive(), "1 member"
	if voters := len(l.Voters()); voters != 1 {
		members = fmt.Sprintf("%d members", voters)
	}
	spare := alive - l.Quorum()
	switch {
	case l.Lost():
		return fmt.Sprintf("%s, %d healthy: the quorum is lost, so etcd rejects writes", members, alive)
	case spare < 0:
		return fmt.Sprintf("%s, quorum is intact, but clusterctl could check only %d of them", members, alive)
	case spare == 0:
		return fmt.Sprintf("%s, %d healthy: no failure can be tolerated", members, alive)
	}
	return fmt.Sprintf("%s, %d healthy: to keep quorum, at most %d may fail", members, alive, spare)
}

// judgeMember returns the findings about one member. spec is the path of the spec.
func judgeMember(spec string, m etcdapi.Health, err error) []finding.Finding {
	var out []finding.Finding
	note := func(check string, severity finding.Severity, do remedy.Steps, format string, args ...any) {
		out = append(out, finding.Finding{Host: m.Name, Check: check, Severity: severity, Message: fmt.Sprintf(format, args...), Remedy: do})
	}
	if errors.Is(err, access.ErrNoEtcdCertificate) {
		note("etcd-members", finding.SeverityError, access.IssueMissing(spec), "cannot check this member: %v", err)
		return out
	}
	if host.IsTransport(err) {
		note("etcd-members", finding.SeverityError, nil, "cannot check this member: %v", err)
		return out
	}
	if err != nil {
		note("etcd-members", finding.SeverityError, etcdapi.ReadLog(spec, m.Name), "the etcd member is unreachable: %v", err)
		return out
	}
	out = etcdapi.JudgeSpace(spec, m.Name, m.Alarms, m.Bytes, m.Quota)
	if len(m.UnreachedPeers) > 0 {
		note("etcd-members", finding.SeverityError, remedy.Do("check that port 2380 is open between the etcd hosts"), "the member has no connection to %s", strings.Join(m.UnreachedPeers, ", "))
	}
	return append(out, check.EtcdLatency(m)...)
}
