package operation

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/components/kubernetes"
	"clusterctl/phases"
	"clusterctl/phases/engine"
	"clusterctl/phases/kube"
	"clusterctl/phases/plan"
	"clusterctl/phases/preflight"
	"clusterctl/phases/status"
	"clusterctl/phases/triage"
	"clusterctl/provision"
	"clusterctl/provision/remedy"
)

// Checkup is all that is wrong with a cluster, and how its hosts were seen.
type Checkup struct {
	View       View
	Unattended time.Time // as in status.Status
	Findings   []preflight.Finding
}

// Verdict is nil when no finding needs somebody, else a *status.Problem.
func (c Checkup) Verdict() error {
	n := 0
	for _, f := range c.Findings {
		if f.Severity == preflight.SeverityError {
			n++
		}
	}
	if n == 0 {
		return nil
	}
	return &status.Problem{Count: n}
}

// Doctor looks at a running cluster as a plan and a status do, and changes nothing.
func (o *Operation) Doctor(ctx context.Context) (Checkup, error) {
	stored, err := o.keys()
	if err != nil {
		return Checkup{}, err
	}
	o.looks = true
	v, err := o.Look(ctx)
	if err != nil {
		return Checkup{}, err
	}
	e, pool, err := o.Env(v.Prepared.Cluster)
	if err != nil {
		return Checkup{}, err
	}
	defer pool.Close()
	seen, err := status.Read(ctx, e, stored, o.Parallel)
	if err != nil {
		return Checkup{}, err
	}
	checks := v.checks()
	cutOff := o.cutOffRun(ctx, seen, openHosts{running(e.Cluster.Inventory, e.Skip), pool})
	if len(v.Prepared.Cluster.HalfRestored()) > 0 { // all else is for an up, which is refused until then
		return Checkup{v, seen.Unattended, append(cutOff, checks...)}, nil
	}
	taken := preflight.Taken(checks) // up does nothing there
	drift := slices.DeleteFunc(v.drift(o.Spec.Path), func(f preflight.Finding) bool { return taken[f.Host] })
	known := func(f preflight.Finding) bool {
		return slices.ContainsFunc(checks, func(c preflight.Finding) bool { return c.Host == f.Host && strings.Contains(c.Message, f.Message) })
	}
	more := slices.DeleteFunc(slices.Concat(o.problems(v, seen, drift), o.slowEtcd(ctx, e)), known)
	inside := slices.Concat(phases.JudgeExtensions(ctx, e), phases.JudgeNames(ctx, e, 6*time.Second),
		phases.JudgeRoles(ctx, e), ailing(phases.JudgeAddons(ctx, e)), o.workloads(ctx, e))
	if !v.startsAPI() { // else the plan has asked
		inside = append(inside, phases.JudgeLogins(ctx, e, v.Reports)...)
	}
	return Checkup{v, seen.Unattended, slices.Concat(cutOff, checks, drift, more, lone(seen), o.ignored(inside))}, nil
}

// cutOffRun says that the last run did not come to its end: much of what follows may be its doing.
func (o *Operation) cutOffRun(ctx context.Context, seen status.Status, there openHosts) []preflight.Finding {
	if err := o.lastRun(ctx, &seen, there); err != nil || seen.UnfinishedRun == "" {
		return nil // a journal that cannot be read is told of by status
	}
	return []preflight.Finding{{Check: "status", Severity: preflight.SeverityWarning, Message: "unfinished run: " + seen.UnfinishedRun}}
}

// ailing are findings about the spec's own add-ons: somebody wants them to work.
func ailing(found []preflight.Finding) []preflight.Finding {
	for i := range found {
		found[i].Severity = preflight.SeverityError
	}
	return found
}

// lone says what people may not know of an etcd that has one member.
func lone(s status.Status) []preflight.Finding {
	if len(s.Etcd) != 1 || s.Etcd[0].Quota == 0 {
		return nil
	}
	return []preflight.Finding{{Host: s.Etcd[0].Name, Check: "etcd-members", Severity: preflight.SeverityWarning,
		Message: "etcd has 1 member: none may fail", Remedy: "have etcd run on three hosts, and one may (docs/guides/scaling.md)"}}
}

// workloadTimeout is for all questions about workloads together.
const workloadTimeout = 30 * time.Second

// workloads judges what people run in the cluster.
func (o *Operation) workloads(ctx context.Context, e *engine.Env) []preflight.Finding {
	ctx, cancel := context.WithTimeout(ctx, workloadTimeout)
	defer cancel()
	found, err := triage.Survey(ctx, e.Kube, o.Spec.Path, o.Parallel)
	if err != nil {
		return []preflight.Finding{{Check: "workloads", Severity: preflight.SeverityWarning, Message: "nobody knows how the workloads are: " + err.Error()}}
	}
	return found
}

// checks is what preflight found and what up would refuse. For up an unreachable worker is a warning, and so is a
// webhook that nobody answers for where no pods are moved.
func (v View) checks() []preflight.Finding {
	out := slices.Clone(v.Findings)
	for i, f := range out {
		if v.skip[f.Host] || f.Check == "webhooks" {
			out[i].Severity = preflight.SeverityError
		}
	}
	for _, r := range v.Refusals {
		out = append(out, preflight.Finding{Host: r.Host, Check: "refused", Severity: preflight.SeverityError, Message: r.Message, Remedy: r.Remedy})
	}
	return out
}

// sharedKeys are the same on every control plane: what one signs or encrypts the others must understand.
var sharedKeys = []string{components.ServiceKeyPath, components.ServicePubPath, kubernetes.EncryptionPath}

// drift is what up would do, by host.
func (v View) drift(spec string) []preflight.Finding {
	todo, differ := map[string][]string{}, map[string][]string{} // by host; by key, the hosts
	unknown := map[string][]string{}                             // by the reason
	for _, c := range v.Provider {
		if c.Verb != provision.Keep {
			todo[""] = append(todo[""], fmt.Sprintf("%s %s %s", c.Verb, c.Kind, c.Name))
		}
	}
	for s := range engine.Each(v.Planned) {
		title := s.Want.Title()
		switch {
		case s.Verb == plan.Check:
			unknown[s.Why] = append(unknown[s.Why], title)
			continue
		case s.Verb == plan.Update && slices.Contains(sharedKeys, s.Key.Name):
			differ[s.Key.Name] = append(differ[s.Key.Name], s.Key.Host)
		case s.Verb == plan.Delete, strings.HasPrefix(s.Why, kube.Refuses):
			title += " (" + s.Why + ")" // what holds it, where something does
		}
		todo[s.Key.Host] = append(todo[s.Key.Host], string(s.Verb)+" "+title)
	}
	var out []preflight.Finding
	for _, why := range slices.Sorted(maps.Keys(unknown)) {
		out = append(out, preflight.Finding{Check: "api", Severity: preflight.SeverityError,
			Message: "nobody can tell whether these are as the spec says: " + firstOf(unknown[why]) + ": " + why})
	}
	for _, path := range sharedKeys {
		if len(differ[path]) == len(v.Prepared.Cluster.Inventory.ControlPlanes()) {
			continue // the spec has changed, or there is no other
		}
		for _, host := range differ[path] {
			out = append(out, preflight.Finding{Host: host, Check: "keys", Severity: preflight.SeverityError,
				Message: path + " is another one than on the other control planes", Remedy: remedy.Textf("put the cluster's own back: clusterctl up %s", spec)})
		}
	}
	for _, host := range append([]string{""}, v.Prepared.Cluster.Known().Names()...) {
		if len(todo[host]) > 0 {
			out = append(out, preflight.Finding{Host: host, Check: "drift", Severity: preflight.SeverityError,
				Message: "not as the spec says; to be done: " + firstOf(todo[host]), Remedy: remedy.Textf("see all: clusterctl plan %[1]s; do it: clusterctl up %[1]s", spec)})
		}
	}
	return out
}

// firstOf lists the first few of many.
func firstOf(list []string) string {
	const most = 3
	if len(list) > most {
		list = append(slices.Clone(list[:most]), fmt.Sprintf("and %d more", len(list)-most))
	}
	return strings.Join(list, ", ")
}

// problems is what status found, but for unreachable hosts: that is a check's finding already. up helps only where
// drift says that it has something to do.
func (o *Operation) problems(v View, s status.Status, drift []preflight.Finding) []preflight.Finding {
	var out []preflight.Finding
	for _, p := range s.Problems {
		if strings.HasPrefix(p.Text, p.Host+" cannot be reached") {
			continue
		}
		f := preflight.Finding{Host: p.Host, Check: "status", Severity: preflight.SeverityError,
			Message: strings.TrimPrefix(p.Text, p.Host+": "), Remedy: p.Remedy}
		_, there := v.Prepared.Cluster.Inventory.Get(p.Host)
		switch {
		case f.Remedy != "":
		case slices.ContainsFunc(drift, func(d preflight.Finding) bool { return d.Host == "" || d.Host == p.Host }):
			f.Remedy = remedy.Textf("bring back what does not run: clusterctl up %s", o.Spec.Path)
		case there:
			f.Remedy = remedy.Textf("see the last lines there: clusterctl ssh %s %s --root -- journalctl -n 50", o.Spec.Path, p.Host)
		}
		out = append(out, f)
	}
	return out
}
