package check

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/engine"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// JudgeEtcdData reports the members that have different data, or that etcd's own checks have found corrupt.
func JudgeEtcdData(specPath string, list etcdapi.Members, d etcdapi.Divergence) (out []finding.Finding) {
	report := func(name, message string, r *remedy.Repair, more ...remedy.Steps) {
		out = append(out, finding.Finding{Host: name, Check: "etcd-members", Severity: finding.SeverityError, Message: message}.With(r, more...))
	}
	replace := func(name string) *remedy.Repair {
		return remedy.ReplaceHost(remedy.Do("replace this etcd member"), specPath, name, "--force")
	}
	for _, m := range list {
		if m.Corrupt {
			report(m.Name, "etcd rejects all writes, because it has found corrupt data on "+m.Name+" (alarm CORRUPT)", replace(m.Name))
		}
	}
	switch alive := slices.IndexFunc(list, func(m etcdapi.Entry) bool { return m.Alive }); {
	case len(out) > 0:
	case len(d.Majority) > 0:
		for _, name := range d.Suspects {
			report(name, fmt.Sprintf("the etcd data on %s differs from the majority (%s)", name, strings.Join(d.Majority, ", ")), replace(name))
		}
	case len(d.Suspects) > 0:
		report(d.Suspects[len(d.Suspects)-1], strings.Join(d.Suspects, " and ")+" hold different etcd data, and clusterctl cannot tell which is correct", nil,
			remedy.Do("check the etcd logs on these hosts for corruption, then replace the damaged member").Run("clusterctl", "replace", specPath, "HOST", "--force"))
	case list.Frozen() && alive >= 0:
		report("", "etcd rejects all writes, because it has a CORRUPT alarm that names no current member",
			remedy.OnHost(remedy.RestartUnit, remedy.Do("clear the alarm"), specPath, list[alive].Name, strings.Fields(components.Etcdctl+" alarm disarm")...))
	}
	return out
}

// etcdData blocks a run that would stop a good member, or copy the data of a bad one. A run that removes a suspect is the repair.
func etcdData(ctx context.Context, in Input) []finding.Finding {
	list := in.Cluster.Etcd.Members
	d := in.CompareEtcd(ctx, list)
	for s := range engine.Each(in.Planned) {
		m, _ := list.Find(s.Key.Name, "")
		repairs := s.Key.Kind == resource.KindNoMember && (m.Corrupt || slices.Contains(d.Suspects, m.Name))
		disarms := s.Key.Kind == resource.KindMember && len(d.Suspects) == 0 && !slices.ContainsFunc(list, func(m etcdapi.Entry) bool { return m.Corrupt })
		if (repairs || disarms) && in.Operation != None {
			return nil
		}
	}
	found := JudgeEtcdData(in.Cluster.Spec.Path, list, d)
	if leader, _ := list.Leader(); onlyAddsMembers(in) && slices.Contains(d.Majority, leader.Name) {
		return finding.Ignore(found, []string{"etcd-members"}) // The new member copies good data, as in the repair of one of several bad members.
	}
	return found
}

// onlyAddsMembers reports whether a run adds an etcd member, and neither stops nor removes one.
func onlyAddsMembers(in Input) (adds bool) {
	for s := range engine.Each(in.Planned) {
		if s.Key.Kind == resource.KindNoMember || s.Key.Kind == resource.KindReboot || s.Key.Name == "etcd.service" && s.Interrupts() {
			return false
		}
		adds = adds || s.Key.Kind == resource.KindVoter
	}
	return adds && in.Operation != None
}

// risksEtcdData reports whether the members' data must be compared, which reads each database in full.
func risksEtcdData(in Input) bool {
	if in.Operation == None || reboots(in) || in.Cluster.Etcd.Members.Frozen() {
		return true
	}
	for s := range engine.Each(in.Planned) {
		if s.Key.Kind.Executor() == resource.ByEtcd || s.Key.Kind == resource.KindReboot || s.Key.Kind == resource.KindVacant && in.Cluster.Running[s.Key.Host]["etcd"] != "" ||
			s.Key.Name == "etcd.service" && s.Interrupts() {
			return true
		}
	}
	return false
}
