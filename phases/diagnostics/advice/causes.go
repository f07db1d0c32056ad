package advice

import (
	"cmp"
	"slices"
	"strings"

	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// dependsOn lists the layers whose faults can show in each layer.
var dependsOn = map[finding.Layer][]finding.Layer{
	finding.Host:      {finding.Access},
	finding.Disk:      {finding.Access},
	finding.Network:   {finding.Access, finding.Host},
	finding.Etcd:      {finding.Access, finding.Host, finding.Disk, finding.Network},
	finding.API:       {finding.Access, finding.Host, finding.Disk, finding.Network, finding.Etcd},
	finding.Node:      {finding.Access, finding.Host, finding.Disk, finding.Network},
	finding.Config:    {finding.Access},
	finding.Addons:    {finding.Access, finding.Host, finding.Disk, finding.Network, finding.Etcd, finding.API, finding.Node},
	finding.Workloads: {finding.Access, finding.Host, finding.Disk, finding.Network, finding.API, finding.Node, finding.Addons},
}

// scopes places the findings that do not state a layer themselves, by their code or else by their check.
var scopes = map[string]finding.Scope{
	finding.Reachable: {Layer: finding.Access}, finding.Privilege: {Layer: finding.Access}, "forwarding": {Layer: finding.Access},
	"identity": {Layer: finding.Host}, "foreign": {Layer: finding.Host}, "address": {Layer: finding.Host}, "clock": {Layer: finding.Host},
	"disk": {Layer: finding.Disk}, "mounts": {Layer: finding.Disk}, "read-only": {Layer: finding.Disk}, "noexec": {Layer: finding.Disk},
	"firewall": {Layer: finding.Network}, "ports": {Layer: finding.Network}, "default-route": {Layer: finding.Network},
	"topology": {Layer: finding.Etcd}, "etcd-quorum": {Layer: finding.Etcd}, "etcd-data": {Layer: finding.Etcd}, "etcd-space": {Layer: finding.Etcd},
	"default-rbac": {Layer: finding.API}, "api": finding.SymptomOf(finding.API),
	"drift": {Layer: finding.Config}, "keys": {Layer: finding.Config},
	"registered-apis": finding.SymptomOf(finding.Addons), "webhooks": finding.SymptomOf(finding.Addons), "addons": finding.SymptomOf(finding.Addons),
	"workloads": finding.SymptomOf(finding.Workloads),
}

// Cause is a finding that no other finding explains, together with the equal findings of other hosts.
type Cause struct {
	Findings []int `json:"findings"` // indexes into Diagnosis.Findings; the first one stands for all
	Effects  []int `json:"effects,omitempty"`
	HasStep  bool  `json:"-"` // the next steps cover its remedy; set by Steps
}

// Diagnosis is the findings about a cluster, with each effect under its cause.
type Diagnosis struct {
	Findings []finding.Finding // errors before warnings, and causes before effects
	Causes   []Cause           // in the same order
}

// Diagnose orders the findings, and decides which of them explain others.
func Diagnose(in Input) Diagnosis {
	all := make([]placed, len(in.Findings))
	mentions := map[string]int{}
	for i, f := range in.Findings {
		if s := cmp.Or(scopes[f.Code], scopes[f.Check]); f.Layer == finding.NoLayer {
			f.Layer, f.Symptom = s.Layer, s.Symptom
		}
		if f.Latent && slices.ContainsFunc(in.Findings, func(other finding.Finding) bool { return breaksPodTraffic(other, f.Host) }) {
			f.Severity = finding.SeverityError
		}
		if all[i] = (placed{Finding: f, subject: f.Host}); f.Blocks() {
			mentions[f.Host]++
			mentions[f.Peer]++
		}
	}
	for i, f := range all { // A broken connection is blamed on the end that has more problems.
		if f.Symptom && f.Peer != "" && f.Peer != finding.AnyControlPlane && mentions[f.Peer] > mentions[f.Host] {
			all[i].subject = f.Peer
		}
	}
	slices.SortStableFunc(all, func(a, b placed) int {
		return cmp.Or(before(!a.Symptom, !b.Symptom), a.rank()-b.rank(), before(a.subject == a.Host, b.subject == b.Host))
	})
	var roots []*placed
	for i := range all {
		if n := slices.IndexFunc(roots, func(c *placed) bool { return in.explains(*c, all[i]) }); n >= 0 {
			all[i].cause = roots[n]
		} else {
			roots = append(roots, &all[i])
		}
	}
	return in.arrange(all)
}

// breaksPodTraffic reports whether a finding is a failed connection to a pod on a host.
func breaksPodTraffic(f finding.Finding, host string) bool {
	return f.Blocks() && f.Symptom && f.Layer == finding.Addons && f.Peer == host
}

// Suspects returns the hosts on which to look for the origin of the symptoms. It can repeat names, and have empty ones.
func (d Diagnosis) Suspects() (hosts []string) {
	fails := func(i int) bool {
		f := d.Findings[i]
		return f.Blocks() && (f.Symptom || f.Check == finding.Status && f.Layer != finding.NoLayer)
	}
	for _, c := range d.Causes {
		if d.Findings[c.Findings[0]].Layer == finding.Access || !slices.ContainsFunc(slices.Concat(c.Findings, c.Effects), fails) {
			continue
		}
		for _, i := range c.Findings {
			hosts = append(hosts, d.Findings[i].Host, d.Findings[i].Peer)
		}
	}
	return hosts
}

// placed is a finding during a diagnosis.
type placed struct {
	finding.Finding
	subject string  // the host that is to blame
	cause   *placed // nil if nothing explains it
}

// before orders true before false.
func before(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// rank orders findings by their layer. Those without one go with the drift.
func (f placed) rank() int { return int(cmp.Or(f.Layer, finding.Config)) }

// hasOwnRepair reports whether a finding has a repair other than applying the spec.
func (f placed) hasOwnRepair() bool { return f.Repair != nil && f.Repair.Kind != remedy.Apply }

// needs reports whether a symptom can come from a part of the cluster.
func (f placed) needs(part finding.Scope) bool {
	return (part.Layer == f.Layer || slices.Contains(dependsOn[f.Layer], part.Layer)) && (part.Namespace == "" || part.Namespace == f.Namespace)
}

// explains reports whether f is an effect of c.
func (in Input) explains(c, f placed) bool {
	if !c.Blocks() || c.Layer == finding.NoLayer || f.Layer == finding.NoLayer {
		return false
	}
	if in.Outage != nil && f.Layer > finding.Etcd && c.Layer <= finding.Etcd && in.ControlPlanes[c.subject] {
		return true // Nothing above etcd can be judged or repaired without it.
	}
	if !in.related(c, f) {
		return false
	}
	switch {
	case f.Layer == finding.Config && !f.Symptom: // Drift needs "up", unless the other repair applies the spec itself.
		return c.Layer == finding.Access || c.Repair != nil && c.Repair.DiscardsData()
	case f.hasOwnRepair() && (c.Symptom || c.Layer == finding.Config): // Neither is evidence that another step repairs f.
		return false
	case !f.Symptom:
		return !c.Symptom && slices.Contains(dependsOn[f.Layer], c.Layer)
	case c.Layer == finding.Config && !c.Symptom: // An edit that was never applied has broken nothing.
		return f.Layer == finding.Config || in.SpecApplied && slices.ContainsFunc(in.Drifted[c.subject], f.needs)
	}
	return c.Layer == f.Layer || slices.Contains(dependsOn[f.Layer], c.Layer) || f.Layer == finding.Config && !c.Symptom
}

// related reports whether f depends on the host, or on the part of the cluster, that c is about.
func (in Input) related(c, f placed) bool {
	switch {
	case c.subject == "":
		return f.Symptom && (f.Host == "" && c.Layer < finding.Node || !c.Symptom && (c.Layer < finding.Node || f.Layer >= finding.Addons))
	case c.subject == f.subject, !c.Symptom && (c.subject == f.Host || c.subject == f.Peer):
		return true
	case f.Peer == finding.AnyControlPlane, f.Host == "" && f.Symptom && (f.Layer == finding.Etcd || f.Layer == finding.API):
		return in.ControlPlanes[c.subject]
	}
	return c.Layer < finding.Addons && slices.Contains(in.Namespaces[c.subject], f.Namespace)
}

// arrange sorts the findings for output, and groups the equal causes.
func (in Input) arrange(all []placed) (out Diagnosis) {
	order := make([]*placed, len(all))
	for i := range all {
		order[i] = &all[i]
	}
	slices.SortStableFunc(order, func(a, b *placed) int {
		return cmp.Or(before(a.Code == UnfinishedRun, b.Code == UnfinishedRun), before(a.Blocks(), b.Blocks()),
			before(a.Check == finding.Changes, b.Check == finding.Changes), before(a.cause == nil, b.cause == nil), a.rank()-b.rank())
	})
	byClass, causeOf := map[string]int{}, map[*placed]int{}
	for i, f := range order {
		if out.Findings = append(out.Findings, f.Finding); f.cause != nil {
			continue
		}
		class := in.classOf(f.Finding)
		n, known := byClass[class]
		if !known {
			n, out.Causes = len(out.Causes), append(out.Causes, Cause{})
		}
		byClass[class], causeOf[f], out.Causes[n].Findings = n, n, append(out.Causes[n].Findings, i)
	}
	for i, f := range order {
		if n, explained := causeOf[f.cause]; explained {
			out.Causes[n].Effects = append(out.Causes[n].Effects, i)
		}
	}
	return out
}

// classOf returns the same text for the findings that differ only in their host.
func (in Input) classOf(f finding.Finding) string {
	text := cmp.Or(f.Class, f.Message)
	for _, name := range append([]string{f.Host}, in.Addresses[f.Host]...) {
		if name != "" {
			text = strings.ReplaceAll(text, name, "\x00")
		}
	}
	return strings.Join([]string{f.Check, f.Code, string(f.Severity), text}, "\n")
}
