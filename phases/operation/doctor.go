package operation

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/components/etcd"
	"clusterctl/components/kubernetes"
	"clusterctl/components/renewal"
	"clusterctl/phases/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/finding"
	"clusterctl/phases/pending"
	"clusterctl/phases/plan"
	"clusterctl/phases/preflight"
	"clusterctl/phases/status"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Checkup is all that is wrong with a cluster, and how its hosts were seen.
type Checkup struct {
	View       View
	Unattended time.Time // as in status.Status
	Findings   []finding.Finding
}

// Verdict is nil when no finding needs somebody, else a *status.Problem.
func (c Checkup) Verdict() error {
	n := 0
	for _, f := range c.Findings {
		if f.Severity == finding.SeverityError {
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
	v, err := o.look(ctx, o.doctorRun(), check.Doctor)
	if err != nil {
		return Checkup{}, err
	}
	e, pool, err := o.Env(v.run, v.Prepared.Cluster)
	if err != nil {
		return Checkup{}, err
	}
	defer pool.Close()
	seen := status.Status{Unattended: stored.Unattended()}
	e.Use(e.Cluster.Excluding(slices.Collect(maps.Keys(v.observed.Errors))...))
	if !v.observed.EtcdDown { // Without etcd, every further query would time out and report only consequences.
		if seen, err = status.Read(ctx, e, stored, o.Parallel); err != nil {
			return Checkup{}, err
		}
	}
	_, offSite := o.backups().OffSite(ctx, e.Clients, seen.At)
	checks := slices.Concat(o.secondCluster(ctx, e.Cluster), v.checks(), offSite, unreadSources(v.Prepared.Cluster.Etcd.UnreadSources))
	cutOff := o.cutOffRun(ctx, seen, onlineHosts(e))
	if len(cutOff) > 0 { // It says more about the same run.
		checks = slices.DeleteFunc(checks, func(f finding.Finding) bool { return f.Code == pending.StoppedRollout.Code() })
	}
	stale := slices.ContainsFunc(checks, func(f finding.Finding) bool { return f.Check == finding.StaleState })
	if stale || v.Prepared.Cluster.HalfRestored() { // all else is for an up, which is refused until then
		return Checkup{v, seen.Unattended, append(cutOff, checks...)}, nil
	}
	taken := preflight.Taken(checks) // up does nothing there
	drift := slices.DeleteFunc(v.drift(o.Spec.Path), func(f finding.Finding) bool { return taken[f.Host] })
	if v.renewalStopped() {
		seen.Unattended = time.Time{}
	}
	problems := o.problems(v, seen, drift)
	causes := slices.DeleteFunc(slices.Clone(problems), func(f finding.Finding) bool { return !status.IsCause(f) })
	found := slices.Concat(checks, causes, drift, slices.DeleteFunc(problems, status.IsCause))
	for i, f := range found {
		if strings.HasPrefix(f.Code, status.CrashCode) || f.Code == status.FaultyCode || f.Code == "unlisted-nodes" {
			found[i].Code = "" // Scripts know these findings by the code "status".
		}
	}
	return Checkup{v, seen.Unattended, slices.Concat(cutOff, errorsFirst(causesFirst(found)))}, nil
}

// errorsFirst moves warnings to the end. The order is otherwise kept, so causes on hosts precede their effects.
func errorsFirst(found []finding.Finding) []finding.Finding {
	warnings := slices.DeleteFunc(slices.Clone(found), finding.Finding.Blocks)
	return append(slices.DeleteFunc(found, func(f finding.Finding) bool { return !f.Blocks() }), warnings...)
}

// effects are the codes of checks that usually fail because of another finding.
var effects = []string{"addons", "extensions", "outside-names", "webhooks", "workloads"}

// causesFirst moves the findings of those checks to the end.
func causesFirst(found []finding.Finding) []finding.Finding {
	isEffect := func(f finding.Finding) bool { return slices.Contains(effects, f.Code) }
	causes := slices.DeleteFunc(slices.Clone(found), isEffect)
	return append(causes, slices.DeleteFunc(found, func(f finding.Finding) bool { return !isEffect(f) })...)
}

// renewalStopped reports whether a host's renewal timer is stopped or disabled, so that the cluster cannot run unattended.
func (v View) renewalStopped() bool {
	for s := range engine.Each(v.Planned) {
		if s.Verb == plan.Start && s.Key.Name == (renewal.Component{}).Name()+".timer" && !s.OnlyRereads() {
			return true
		}
	}
	return false
}

const unfinishedRun = "unfinished run: "

// cutOffRun says that the last run did not come to its end: much of what follows may be its doing.
func (o *Operation) cutOffRun(ctx context.Context, seen status.Status, there openHosts) []finding.Finding {
	if err := o.lastRun(ctx, &seen, there); err != nil || seen.UnfinishedRun == "" {
		return nil // a journal that cannot be read is told of by status
	}
	f := finding.Finding{Check: "status", Severity: finding.SeverityWarning, Message: unfinishedRun + seen.UnfinishedRun}
	if what, repeat := strings.CutSuffix(f.Message, fmt.Sprintf("; %s", again)); repeat && seen.Rollout != nil && seen.Interrupted {
		f.Message, f.Remedy = what, remedy.Textf("%s: %s", again, seen.Rollout.Resume)
	}
	return []finding.Finding{f}
}

// checks returns the findings of the host and cluster checks. A worker that up would skip is an error for doctor,
// and so is a full disk of a member while etcd is down.
func (v View) checks() []finding.Finding {
	out, inv := slices.Concat(v.Findings, v.Refusals), v.Prepared.Cluster.Inventory
	for i, f := range out {
		h, _ := inv.Get(f.Host)
		if v.leftOut(f.Host) || v.observed.EtcdDown && f.Check == "disk" && inv.RunsEtcd(h) {
			out[i].Severity = finding.SeverityError
		}
	}
	return out
}

// sharedKeys are the same on every control plane: what one signs or encrypts the others must understand.
var sharedKeys = []string{components.ServiceKeyPath, components.ServicePubPath, kubernetes.EncryptionPath}

// drift is what up would do, by host.
func (v View) drift(spec string) []finding.Finding {
	todo, differ := map[string][]string{}, map[string][]string{} // by host; by key, the hosts
	unknown := map[string][]string{}                             // by the reason
	for _, c := range v.Provider {
		if c.Verb != provision.Keep {
			todo[""] = append(todo[""], fmt.Sprintf("%s %s %s", c.Verb, c.Kind, c.Name))
		}
	}
	if v.Recipients.Changes() {
		todo[""] = append(todo[""], describeRecipients(v.Recipients))
	}
	for s := range engine.Each(v.Planned) {
		title := s.Want.Title()
		switch {
		case v.assumed(s.Key.Host), s.Key.Name == etcd.PermitPath: // Created by hand, that file would let etcd start without its data.
			continue
		case s.Verb == plan.Check:
			if s.Key.Host != "" {
				title += " on " + s.Key.Host
			}
			unknown[s.Why] = append(unknown[s.Why], title)
			continue
		case s.Verb == plan.Update && slices.Contains(sharedKeys, s.Key.Name):
			differ[s.Key.Name] = append(differ[s.Key.Name], s.Key.Host)
		case s.Verb == plan.Delete, s.Have.Rejected, s.Verb == plan.Start && s.Have.Active:
			title += " (" + s.Why + ")" // what holds it, where something does
		}
		todo[s.Key.Host] = append(todo[s.Key.Host], s.Verb.Action(s.Key.Kind)+" "+title)
	}
	var out []finding.Finding
	for _, why := range slices.Sorted(maps.Keys(unknown)) {
		out = append(out, finding.Finding{Check: "api", Severity: finding.SeverityError,
			Message: "cannot check for drift from the spec: " + why + "; not checked: " + firstOf(unknown[why])})
	}
	for _, path := range sharedKeys {
		if len(differ[path]) == len(v.Prepared.Cluster.Inventory.ControlPlanes()) {
			continue // the spec has changed, or there is no other
		}
		for _, host := range differ[path] {
			out = append(out, finding.Finding{Host: host, Check: "keys", Severity: finding.SeverityError,
				Message: path + " differs from the copy on the other control-plane hosts", Remedy: remedy.Textf("restore the correct file: clusterctl up %s", spec)})
		}
	}
	apply := remedy.Textf("review: clusterctl plan %[1]s; apply: clusterctl up %[1]s", spec)
	if pause, paused := pending.Find(v.Unfinished, pending.PausedUpgrade); paused {
		apply = remedy.Textf("when the paused upgrade may continue: %s", pause.Resume)
	}
	if len(v.Refusals) > 0 {
		apply = remedy.Textf("first follow the advice for each [refused] error; %s", apply)
	}
	for _, host := range append([]string{""}, v.Prepared.Cluster.Known().Names()...) {
		if len(todo[host]) > 0 {
			out = append(out, finding.Finding{Host: host, Check: "drift", Severity: finding.SeverityError,
				Message: "the current state differs from the spec; applying the spec would " + atMost(mostDrift, todo[host]), Remedy: apply})
		}
	}
	return out
}

// assumed reports whether the steps for a host were planned without inspecting it, because it is not running.
// The empty name stands for the API objects.
func (v View) assumed(host string) bool {
	if host != "" {
		return v.absent[host]
	}
	return !slices.ContainsFunc(v.Prepared.Cluster.Inventory.ControlPlanes(), func(h inventory.Host) bool { return !v.absent[h.Name] })
}

// firstOf lists the first few of many.
func firstOf(list []string) string { return atMost(3, list) }

// mostDrift is the number of steps that doctor names for one host. Any of them can be the cause.
const mostDrift = 12

func atMost(most int, list []string) string {
	if len(list) > most {
		list = append(slices.Clone(list[:most]), fmt.Sprintf("and %d more", len(list)-most))
	}
	return strings.Join(list, ", ")
}

// problems is what status found, without what a check has already reported. up helps only where
// drift says that it has something to do.
func (o *Operation) problems(v View, s status.Status, drift []finding.Finding) []finding.Finding {
	var out []finding.Finding
	for _, p := range slices.Concat(s.Problems, s.Warnings) {
		if slices.ContainsFunc(v.Findings, func(f finding.Finding) bool {
			return f.Host == p.Host && (f.Check == p.Code || f.StableCode() == p.Code) && (f.Blocks() || v.leftOut(f.Host))
		}) {
			continue
		}
		f := p
		f.Message = strings.TrimPrefix(p.Message, p.Host+": ") // Doctor prints the host separately.
		_, there := v.Prepared.Cluster.Inventory.Get(p.Host)
		switch unit, crashed := strings.CutPrefix(f.Code, status.CrashCode); {
		case crashed:
			f.Remedy = cmp.Or(v.crashRepair(f.Host, unit), f.Remedy)
		case f.Code == status.SandboxCode:
			if repair := v.crashRepair(f.Host, "containerd.service"); repair != "" {
				f.Remedy += "; " + repair
			}
		case f.Remedy != "":
		case slices.ContainsFunc(drift, func(d finding.Finding) bool { return d.Host == "" || d.Host == p.Host }):
			f.Remedy = remedy.Textf("to rule out drift as the cause, apply the pending changes: clusterctl up %s", o.Spec.Path)
		case there:
			f.Remedy = remedy.Textf("read the host's log: clusterctl ssh %s %s --root -- journalctl -n 50", o.Spec.Path, p.Host)
		}
		out = append(out, f)
	}
	return out
}
