package restore

import (
	"context"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/phases/backup"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// describeRisks adds to the plan which data the restore may lose.
func describeRisks(ctx context.Context, r *run.Run, sources backup.Sources, kept backup.Kept, options Options) {
	r.Findings = append(r.Findings, backup.UnreadFindings(sources.Unread())...)
	if options.From == backup.Members {
		r.Note(remedy.Problemf("a member's database can lack the writes of about the last 100 ms before etcd was killed; only etcd's log has them, and the restore does not replay it").
			With(remedy.Do("to keep them, start and stop etcd.service on the member first")))
	}
	for _, newer := range sources.Newer(r.Spec.Path, options.From, kept) {
		r.Findings = append(r.Findings, finding.Finding{Check: "etcd-members", Code: "newer-data", Severity: finding.SeverityWarning, Message: newer.Cause, Remedy: newer.Steps})
	}
	records, _ := r.Records(run.RestoreEvidence(ctx, r.Session, baseIntent(nil)))    // The plan reports an unreadable journal.
	if op, ok := pending.Find(pending.List(records), pending.UnappliedRestore); ok { // The cluster has served since an interrupted restore.
		r.Findings = append(r.Findings, op.Finding())
	}
	noteVersionChange(r)
	var away []string
	for _, l := range r.Model().Leaving {
		if l.Away && l.Host.Role != inventory.Worker {
			away = append(away, l.Host.Name)
		}
	}
	if len(away) > 0 {
		r.Notef("the old etcd data on unreachable hosts (%s) will not be replaced; make sure that etcd does not start there again with that data", strings.Join(away, ", "))
	}
}

// objects has the names of API objects, by kind.
type objects = map[string]sets.Set[string]

// listObjects returns what etcd holds, or nil if no member responds.
func listObjects(ctx context.Context, s session.Session, isolated []string) (out objects) {
	_ = run.Connect(ctx, s, baseIntent(isolated), func(r *run.Run) error {
		out = backup.Objects(ctx, r.Env.Clients)
		return nil
	})
	return out
}

func warnOfLostObjects(s session.Session, before, after objects) {
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(before)) {
		if gone := sets.List(before[kind].Difference(after[kind])); len(gone) > 0 {
			parts = append(parts, kind+": "+prose.AtMost(5, gone))
		}
	}
	if len(parts) > 0 && len(after) > 0 {
		s.Warnf("backup", "these objects were created after the backup or belonged to a removed host, and are now lost; %s", strings.Join(parts, "; "))
	}
}
