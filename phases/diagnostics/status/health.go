package status

import (
	"slices"

	"clusterctl/phases/engine"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// Health is the result of checking a component.
type Health string

// A component is Unknown if it could not be checked, or if its check timed out without evidence of a fault.
const (
	Healthy   Health = "healthy"
	Unhealthy Health = "unhealthy"
	Unknown   Health = unknown
)

// warning returns a finding that does not affect the verdict.
func warning(host, message string) finding.Finding {
	return finding.Finding{Host: host, Check: finding.Status, Severity: finding.SeverityWarning, Message: message}
}

// memberNames includes the members on unreachable hosts, because any of them can be the leader.
func memberNames(e *engine.Env) []string {
	if e.Cluster.Inventory.ExternalEtcd {
		return e.EtcdNames()
	}
	var names []string
	for _, h := range e.Cluster.Inventory.Members() {
		names = append(names, h.Name)
	}
	return names
}

// withUnit marks a member that did not respond as unhealthy if its host reports that the unit is not running.
func (m Member) withUnit(v observe.Vitals) Member {
	if m.Health == Unknown && v.StateOf("etcd.service") != "" {
		m.Health, m.stopped = Unhealthy, true
	}
	return m
}

// judgeLeader reports a missing leader only on evidence. A follower that knows a leader is evidence of one.
func judgeLeader(spec string, members []Member, note func(finding.Finding)) {
	count := func(matches func(Member) bool) int {
		return len(members) - len(slices.DeleteFunc(slices.Clone(members), matches))
	}
	leaders, stopped := count(func(m Member) bool { return m.Leader }), count(func(m Member) bool { return m.stopped })
	f := symptomf(finding.Etcd, "", "etcd has no leader")
	switch {
	case leaders > 1:
		note(faultf("", "etcd has %d leaders", leaders))
		return
	case leaders == 1 || count(func(m Member) bool { return m.knowsLeader }) > 0:
		return
	case count(func(m Member) bool { return m.leaderless }) == 0 && 2*stopped < len(members):
		f = symptomf(finding.Etcd, "", "cannot determine whether etcd has a leader: %d of %d members could not be checked", len(members)-stopped, len(members))
	}
	f.Remedy = remedy.Do("find the cause and the recovery steps").Run("clusterctl", "doctor", spec)
	note(f)
}
