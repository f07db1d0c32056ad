package status

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Codes of the problems that explain others. CrashCode is followed by the name of the unit.
const (
	CrashCode    = "crash-loop/"
	oldCACode    = "outdated-ca"
	firewallCode = "outdated-firewall"
	// FaultyCode is the code of an etcd member or API server that runs and does not serve, while another one does.
	FaultyCode = "not-serving"
)

// IsCause reports whether a problem is likely to cause others.
func IsCause(f finding.Finding) bool {
	return f.Code == oldCACode || f.Code == firewallCode || f.Code == FaultyCode || f.Code == "revocation" || strings.HasPrefix(f.Code, CrashCode)
}

// crashes reports the units of a host that are in a crash loop, each with its last fatal error.
func crashes(ctx context.Context, e *engine.Env, name string, v observe.Vitals) (out []finding.Finding) {
	for unit, start := range v.Starts {
		if loop, ok := errors.AsType[*remedy.Error](engine.Restless(map[string]observe.Start{unit: start})); ok {
			last := e.LastError(ctx, name, unit)
			out = append(out, finding.Finding{Host: name, Code: CrashCode + unit, Scope: finding.Scope{Layer: LayerOf(unit)}, Remedy: journal(e.Cluster.Spec.Path, name, unit),
				Subject: name, Message: fmt.Sprintf("%v%s", loop.Err, last), Reported: last})
		}
	}
	return out
}

// warnOutdatedState warns if a host has newer keys than the state, which most other commands refuse.
func (s *Status) warnOutdatedState(c *cluster.Model) {
	reports := map[string]observe.Report{}
	for _, h := range s.Hosts {
		reports[h.Name] = observe.Report{Evidence: observe.Evidence{Identity: h.vitals.Identity}}
	}
	if older, ok := errors.AsType[*cluster.OlderError](cluster.Older(c, c.Secrets.Turns(), reports)); ok {
		s.Warnings = append(s.Warnings, finding.Finding{Check: finding.StaleState, Severity: finding.SeverityWarning, Message: older.Problem(), Remedy: older.Advice(c.Spec.Path)})
	}
}

// blameOldCAs replaces the problems of a worker that has missed a CA rotation with that cause.
func (s *Status) blameOldCAs(specPath string, trusted []byte, note func(finding.Finding)) {
	for _, h := range s.Hosts {
		sum := h.vitals.ClusterCA
		ofHost := func(f finding.Finding) bool { return f.Host == h.Name }
		if sum == "" || sum == resource.Sum(trusted) || s.Adoption != nil || h.Role != string(inventory.Worker) || !slices.ContainsFunc(s.Problems, ofHost) {
			continue
		}
		s.Problems = slices.DeleteFunc(s.Problems, ofHost)
		note(finding.Finding{Host: h.Name, Code: oldCACode, Subject: h.Name, Message: "the node is unhealthy, and the host does not have the current cluster CA; it has probably missed a rotation",
			Scope: finding.Scope{Layer: finding.Host}}.With(remedy.Up(remedy.Do("install the current certificates"), specPath)))
	}
}

// blameFaulty marks the problems of the components that run and do not serve, while others of their kind do.
func (s *Status) blameFaulty(specPath string) {
	blame := func(name string, symptom, cause finding.Layer, r *remedy.Repair, more ...remedy.Steps) {
		explained := slices.ContainsFunc(s.Problems, func(f finding.Finding) bool { return f.Host == name && IsCause(f) })
		i := slices.IndexFunc(s.Problems, func(f finding.Finding) bool { return f.Host == name && f.Scope == finding.SymptomOf(symptom) })
		if i >= 0 && !explained && s.Adoption == nil && slices.ContainsFunc(s.Hosts, func(h Host) bool { return h.Name == name }) {
			s.Problems[i] = s.Problems[i].With(r, more...)
			s.Problems[i].Code, s.Problems[i].Scope = FaultyCode, finding.Scope{Layer: cause}
		}
	}
	restart := func(name, unit string) *remedy.Repair {
		return remedy.OnHost(remedy.RestartUnit, remedy.Do("check the host's disk and network").Then("if they work, restart the unit"), specPath, name, "systemctl", "restart", unit)
	}
	for _, m := range s.Etcd {
		switch {
		case m.knowsLeader || m.stopped || !slices.ContainsFunc(s.Etcd, func(other Member) bool { return other.Healthy }):
		case m.leaderless:
			blame(m.Name, finding.Etcd, finding.Network, nil, remedy.Join(remedy.Do("the other members have a quorum, so repair the network between them and this host on TCP port %d", components.EtcdPeerPort), journal(specPath, m.Name, "etcd.service")))
		default:
			blame(m.Name, finding.Etcd, finding.Etcd, restart(m.Name, "etcd.service"))
		}
	}
	for _, server := range s.API {
		if server.Health == Unknown && slices.ContainsFunc(s.API, func(other Server) bool { return other.Health == Healthy }) {
			blame(server.Host, finding.API, finding.API, restart(server.Host, "kube-apiserver.service"))
		}
	}
}

// byCause sorts causes before other problems.
func byCause(a, b finding.Finding) int {
	switch {
	case IsCause(a) == IsCause(b):
		return cmp.Compare(a.Statement(), b.Statement())
	case IsCause(a):
		return -1
	}
	return 1
}
