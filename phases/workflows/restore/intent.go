package restore

import (
	"fmt"
	"slices"

	"clusterctl/components/resource"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// baseIntent returns what all runs of a restore have in common. The hosts may be what is wrong, so the state's CAs prevail.
func baseIntent(isolated []string) run.Intent {
	return run.Intent{Command: command.Restore, Isolated: isolated, Deferral: &cluster.Deferral{}, Unprotected: true, OverwritesCAs: true}
}

// dataIntent returns the intent of the first run, which replaces etcd's data. It needs neither add-ons nor registry passwords.
func dataIntent(s session.Session, snapshot *cluster.Backup, keys inputs.KeyChange) run.Intent {
	out := baseIntent(nil)
	out.Runbook, out.Operation, out.Wholesale = Runbook(), check.Restore, true
	out.Question, out.Notes = fmt.Sprintf("Overwrite the data of cluster %q with the backup?", s.Name()), remedy.Notes(keys.Notes...)
	out.Remove.Postponed, out.Addons = true, run.KeepAddons
	out.Inputs = func(src *inputs.Sources) {
		src.Backup, src.Turn, src.Keep = snapshot, keys.Apply, true
	}
	out.Impact, out.Complete = addDataLoss, completeData
	return out
}

// addDataLoss adds the exchange of etcd's data to an impact.
func addDataLoss(r *run.Run, impact *session.Impact) {
	for s := range engine.Each(r.Planned) {
		if s.Key.Kind == resource.KindData {
			impact.APIDowntime = []string{"etcd is restored from a backup"}
		}
	}
	if len(impact.APIDowntime) > 0 {
		impact.DeletedData = slices.Insert(impact.DeletedData, 0, session.Data{Code: "since-backup", What: "all changes to API objects since the backup"})
	}
}

// specIntent returns the intent of the second run. It must be derived before the first run changes the cluster, because the
// restored data shows neither the isolated workers nor the previous versions.
func specIntent(first *run.Run) run.Intent {
	out := baseIntent(first.Isolated)
	out.Operation, out.Confirmed = check.AfterRestore, true
	out.Addons, out.Evicted = run.ApplyValidAddons, first.Intent.Evicted
	out.Inputs = func(src *inputs.Sources) { src.Keep = true }                       // It must not need an input that the first run could do without.
	out.Policy.Older = first.Path.Restored                                           // The bundle of the backup's version may have an older container runtime.
	out.Impact = func(_ *run.Run, impact *session.Impact) { impact.OfContent = nil } // Any file or object may differ.
	for _, l := range first.Model().Leaving {
		if l.Host.Role != inventory.Worker { // It needs no consent, because it is no longer an etcd member.
			out.Remove.Allow = append(out.Remove.Allow, l.Host.Name)
		}
	}
	return out
}
