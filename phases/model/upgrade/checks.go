package upgrade

import (
	"fmt"

	"github.com/hashicorp/go-version"

	"clusterctl/components/release"
	"clusterctl/phases/clients/drain"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// Seen is what the cluster itself said before an upgrade.
type Seen struct {
	Members []Member
	Spec    string // path, for the commands that people are told
	Quota   int64  // bytes of an etcd database
	APIs    []API
	Budgets []drain.Budget
	Custom  []CustomAPI
	Ending  []Certificate
	Silent  error // why the API did not answer
}

// Member is an etcd member.
type Member struct {
	Host   string
	Size   int64 // bytes of its database
	Alarms []string
	Err    error // why it is not well
}

// API is a deprecated API that somebody asked for since an API server started.
type API struct {
	Group, Version, Resource string
	Removed                  string // minor version that no longer has it, as 1.40; empty: no end in sight
}

// Check judges what stands in the way of an upgrade to a version of Kubernetes.
func Check(to string, s Seen) []finding.Finding {
	out := s.members()
	for _, c := range s.Ending {
		out = append(out, c.finding(s.Spec))
	}
	out = append(out, s.deprecated(to)...)
	for _, a := range s.Custom {
		if f, ok := a.finding(); ok {
			out = append(out, f)
		}
	}
	for _, b := range s.Budgets {
		f := finding.Finding{Check: "budgets", Severity: finding.SeverityWarning,
			Message: fmt.Sprintf("PodDisruptionBudget %s/%s currently allows no evictions: it %s", b.Namespace, b.Name, b.Why),
			Remedy:  remedy.Do("wait until more of its pods are healthy")}
		if b.Never {
			f.Message = fmt.Sprintf("PodDisruptionBudget %s/%s never allows an eviction: it %s", b.Namespace, b.Name, b.Why)
			f.Remedy = remedy.Do("relax the budget, or set spec.upgradePolicy.stuckBudget to \"skip\" (skips the node) or \"delete\" (deletes the pods)")
		}
		out = append(out, f)
	}
	if s.Silent != nil {
		out = append(out, finding.Finding{Check: "api", Severity: finding.SeverityWarning,
			Message: fmt.Sprintf("cannot check deprecated APIs, CRD storage versions and PodDisruptionBudgets: %v", s.Silent)})
	}
	return out
}

// members: an upgrade restarts each member, so the others must be well; and it writes.
func (s Seen) members() []finding.Finding {
	var out []finding.Finding
	well := 0
	for _, m := range s.Members {
		if m.Err != nil {
			out = append(out, finding.Finding{Host: m.Host, Check: "etcd-members", Severity: finding.SeverityWarning, Message: fmt.Sprintf("cannot confirm that the etcd member is healthy: %v", m.Err)})
			continue
		}
		out = append(out, etcdapi.JudgeSpace(s.Spec, m.Host, m.Alarms, m.Size, s.Quota)...)
		well++
	}
	if len(s.Members) > 0 && well <= len(s.Members)/2 {
		out = append(out, finding.Finding{Check: "etcd-members", Severity: finding.SeverityError,
			Message: fmt.Sprintf("%d of %d etcd members are healthy: no quorum, so no backup can be taken", well, len(s.Members)),
			Remedy:  remedy.Do("recover the unhealthy members on their current version before you upgrade")})
	}
	return out
}

func (s Seen) deprecated(to string) []finding.Finding {
	var out []finding.Finding
	for _, a := range s.APIs {
		if a.Removed == "" {
			continue // Kubernetes itself asks for such, and there is no end in sight
		}
		name := a.Resource + "." + a.Version
		if a.Group != "" {
			name += "." + a.Group
		}
		f := finding.Finding{Check: "deprecated-apis", Severity: finding.SeverityWarning,
			Message: fmt.Sprintf("a client uses the deprecated API %s, which is removed in Kubernetes %s", name, a.Removed), Remedy: remedy.Do("migrate the clients to a newer API version")}
		if gone(a.Removed, to) {
			f.Severity = finding.SeverityError
			f.Message = fmt.Sprintf("a client uses the deprecated API %s, which Kubernetes %s no longer serves", name, to)
			f.Remedy = remedy.Join(f.Remedy, remedy.Do("after the migration, this check keeps failing until the API servers restart").Then("to skip this check, add --skip-check deprecated-apis"))
		}
		out = append(out, f)
	}
	return out
}

func gone(removed, to string) bool {
	in, err := version.NewVersion(removed)
	target, other := version.NewSemver(to)
	return err == nil && other == nil && release.Minor(in) <= release.Minor(target)
}
