package troubleshoot

import (
	"maps"
	"slices"

	"clusterctl/components"
	"clusterctl/components/etcd"
	"clusterctl/components/kubernetes"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// mostDrift is the number of steps that doctor names for one host. Any of them can be the cause.
const mostDrift = 12

// sharedKeys must be the same on every control plane, because each verifies and decrypts what the others write.
var sharedKeys = []string{components.ServiceKeyPath, components.ServicePubPath, kubernetes.EncryptionPath}

// drift returns what up would do, by host.
func drift(r *run.Run) (out []finding.Finding) {
	c := r.Model()
	todo, differ := map[string][]string{}, map[string][]string{}     // by host; by key, the hosts
	unknown, unknownOn := map[string][]string{}, map[string]string{} // by the reason
	for _, change := range r.MachineChanges() {
		todo[""] = append(todo[""], change.Describe())
	}
	if r.Recipients.Changes() {
		todo[""] = append(todo[""], r.Recipients.Describe())
	}
	for s := range engine.Each(r.Planned) {
		title := s.Want.Title()
		switch {
		case isAssumed(r, s.Key.Host), s.Key.Name == etcd.PermitPath: // Created by hand, that file would let etcd start without its data.
			continue
		case isEffect(r, s):
			continue
		case s.Verb == plan.Check:
			if s.Key.Host != "" {
				title, unknownOn[s.Why] = title+" on "+s.Key.Host, s.Key.Host
			}
			unknown[s.Why] = append(unknown[s.Why], title)
			continue
		case s.Have.OnlyPermissions:
			title += " (" + s.Why + ")"
		case s.Have.Hint != "":
			title += " (" + s.Have.Hint + ")"
		case s.Verb == plan.Update && slices.Contains(sharedKeys, s.Key.Name):
			differ[s.Key.Name] = append(differ[s.Key.Name], s.Key.Host)
		case s.Verb == plan.Delete, s.Have.Rejected, s.Verb == plan.Start && s.Have.Active:
			title += " (" + s.Why + ")"
		}
		todo[run.HostOf(s)] = append(todo[run.HostOf(s)], s.Verb.Action(s.Key.Kind)+" "+title)
	}
	for _, why := range slices.Sorted(maps.Keys(unknown)) {
		out = append(out, finding.Finding{Check: "api", Severity: finding.SeverityError, Scope: finding.Scope{Peer: unknownOn[why]},
			Message: "cannot check for drift from the spec: " + why + "; not checked: " + prose.Few(unknown[why])})
	}
	for _, path := range sharedKeys {
		if len(differ[path]) == len(c.Inventory.ControlPlanes()) {
			continue // The spec has changed, or there is no other copy.
		}
		for _, host := range differ[path] {
			out = append(out, finding.Finding{Host: host, Check: "keys", Severity: finding.SeverityError,
				Message: path + " differs from the copy on the other control-plane hosts"}.With(remedy.Up(remedy.Do("restore the correct file"), r.Spec.Path)))
		}
	}
	repair, apply := driftRepair(r)
	for _, host := range slices.Concat([]string{""}, c.Known().Names(), slices.Sorted(maps.Keys(todo))) {
		if len(todo[host]) > 0 {
			out = append(out, finding.Finding{Host: host, Check: "drift", Severity: finding.SeverityError, Repair: repair,
				Message: "the current state differs from the spec; applying the spec would " + prose.AtMost(mostDrift, todo[host]), Remedy: apply})
		}
		delete(todo, host)
	}
	return out
}

// driftRepair returns the command that applies the spec, and the advice that goes with it.
func driftRepair(r *run.Run) (*remedy.Repair, remedy.Steps) {
	repair := remedy.Up(remedy.Do("apply the spec"), r.Spec.Path)
	apply := remedy.Join(remedy.Do("review").Run("clusterctl", "plan", r.Spec.Path), repair.Steps())
	if pause, paused := pending.Find(r.Unfinished, pending.PausedUpgrade); paused {
		repair = pause.Repair(remedy.Do("when the paused upgrade may continue"))
		apply = repair.Steps()
	}
	if len(r.Refusals) > 0 {
		apply = remedy.Join(remedy.Do("first follow the advice for each [refused] error"), apply)
	}
	return repair, apply
}

// isAssumed reports whether the steps for a host were planned without inspecting it, because it is not running.
// The empty name stands for the API objects.
func isAssumed(r *run.Run, host string) bool {
	if host != "" {
		return r.Absent[host].Absent()
	}
	return !slices.ContainsFunc(r.Model().Inventory.ControlPlanes(), func(h inventory.Host) bool { return !r.Absent[h.Name].Absent() })
}
