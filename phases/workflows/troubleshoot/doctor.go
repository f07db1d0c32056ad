// Package troubleshoot has the workflows that inspect a cluster and change nothing: doctor, status, "etcd status",
// "certs check", audit and support-bundle. The packages below phases/diagnostics have their rules.
package troubleshoot

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/components/renewal"
	"clusterctl/phases/backup"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/checks/preflight"
	"clusterctl/phases/diagnostics/advice"
	"clusterctl/phases/diagnostics/status"
	"clusterctl/phases/diagnostics/triage"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/host"
	"clusterctl/provision/timescale"
)

// Checkup is the result of Doctor.
type Checkup struct {
	advice.Diagnosis
	NextSteps  []advice.Step
	Run        *run.Run  // the survey, which is closed
	Unattended time.Time // as in status.Status
	Untested   []status.Untested
}

// Verdict returns a *status.Problem if a finding is an error.
func (c Checkup) Verdict() error { return verdictOf(c.Findings) }

func verdictOf(findings []finding.Finding) error {
	if n := len(slices.DeleteFunc(slices.Clone(findings), func(f finding.Finding) bool { return !f.Blocks() })); n > 0 {
		return &status.Problem{Count: n}
	}
	return nil
}

// Doctor surveys the cluster once, as plan does. It collects the findings of all checks, the drift from the spec and the
// problems that status reports. It then folds them into their causes, and derives the next steps.
func Doctor(ctx context.Context, s session.Session) (Checkup, error) {
	stored, err := s.Keys()
	if err != nil {
		return Checkup{}, err
	}
	r, err := run.Inspect(ctx, s, run.Intent{Command: command.Doctor, Diagnostic: true}, allChecks)
	if err != nil {
		return Checkup{}, err
	}
	defer r.Close()
	if err := r.Reconnect(); err != nil {
		return Checkup{}, err
	}
	seen := status.Status{Unattended: stored.Unattended(), Untested: status.SkippedPodTests()}
	r.Env.Use(r.Env.Cluster.Excluding(slices.Collect(maps.Keys(r.Observed.Errors))...))
	if !r.Model().Etcd.Condition.Unavailable() { // Without etcd, every further query would time out and report only consequences.
		if seen, err = status.Read(ctx, r.Env, r.Observed, stored, s.Parallel); err != nil {
			return Checkup{}, err
		}
	}
	found := checkFindings(ctx, r, seen)
	stale := slices.ContainsFunc(found, func(f finding.Finding) bool { return f.Check == finding.StaleState })
	if !stale && !r.Model().HalfRestored() { // The other findings are for an up, which is refused until then.
		taken := preflight.Taken(found) // up does not change these hosts.
		drifted := slices.DeleteFunc(drift(r), func(f finding.Finding) bool { return taken[f.Host] })
		found = slices.Concat(found, drifted, problems(r, seen))
		if renewalStopped(r) {
			seen.Unattended = time.Time{}
		}
	}
	in := adviceInput(ctx, r, found)
	in.Findings = append(in.Findings, whatChanged(ctx, r, advice.Diagnose(in))...)
	d := advice.Diagnose(in)
	return Checkup{Diagnosis: d, NextSteps: advice.Steps(in, d), Run: r, Unattended: seen.Unattended, Untested: seen.Untested}, nil
}

// checkFindings returns the findings of the host and cluster checks, and those about backups and the last run.
func checkFindings(ctx context.Context, r *run.Run, seen status.Status) []finding.Finding {
	c := r.Model()
	checks := slices.Concat(r.Findings, r.Refusals)
	for i, f := range checks { // These only warn in a plan.
		h, _ := c.Inventory.Get(f.Host)
		damaged := f.Damage && !r.Spec.Skips(f.Check, f.Host)
		full := f.Check == "disk" && (preflight.DiskIsFull(r.Observed.Reports[f.Host]) || c.Etcd.Condition.Unavailable() && c.Inventory.RunsEtcd(h))
		if damaged || full || r.LeftOut(f.Host) {
			checks[i].Severity = finding.SeverityError
		}
	}
	_, offSite := r.Backups().OffSite(ctx, r.Env.Clients, seen.At)
	checks = slices.Concat(secondCluster(ctx, r.Session, c), checks, finding.Override(offSite, r.Spec.Skips), readiness(r), departures(r.Session))
	if c.Etcd.Condition != cluster.EtcdUnknown { // Otherwise, no restore is advised.
		checks = append(checks, backup.UnreadFindings(c.Etcd.UnreadSources)...)
	}
	if err := readLastRun(ctx, r, c, &seen); err != nil || seen.UnfinishedRun.Message == "" { // status reports an unreadable journal.
		return checks
	}
	last := seen.UnfinishedRun // Many other findings may be its effects.
	if last.Repair == nil {    // As a remedy, this text would become a step.
		last.Message = last.Text()
	}
	last.Message, last.Code = "unfinished run: "+last.Message, advice.UnfinishedRun
	return append([]finding.Finding{last.With(last.Repair)}, slices.DeleteFunc(checks, func(f finding.Finding) bool { return f.Code == pending.StoppedRollout.Code() })...)
}

// renewalStopped reports whether a host's renewal timer is stopped or disabled, so that the cluster cannot run unattended.
func renewalStopped(r *run.Run) bool {
	for s := range engine.Each(r.Planned) {
		if s.Verb == plan.Start && s.Key.Name == (renewal.Component{}).Name()+".timer" && !s.OnlyRereads() {
			return true
		}
	}
	return false
}

// secondCluster reports the hosts that a restore removed and that have returned with their etcd data.
func secondCluster(ctx context.Context, s session.Session, c *cluster.Model) []finding.Finding {
	removed := c.UncleanedMembers().Hosts
	names := make([]string, len(removed))
	ctx, cancel := timescale.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	s.Parallel = len(removed) + 1
	_ = s.EachHost(ctx, removed, func(i int, h host.Host) error { // These hosts are usually off.
		if seen, err := observe.Whose(ctx, h); err == nil && c.HasOtherEtcd(h.Name(), seen) {
			names[i] = h.Name()
		}
		return nil
	})
	if names = slices.DeleteFunc(names, func(name string) bool { return name == "" }); len(names) == 0 {
		return nil
	}
	return []finding.Finding{finding.Finding{Check: finding.SecondCluster, Severity: finding.SeverityError,
		Message: "a second etcd cluster exists on " + strings.Join(names, ", ") + "; it has the data from before a restore, and writes that it accepts do not reach this cluster"}.With(c.CleanSuperseded(names))}
}

// allChecks runs the whole table of cluster checks.
func allChecks(ctx context.Context, op check.Operation, in check.Input) ([]finding.Finding, error) {
	in.Triage = triage.Survey
	return check.Doctor(ctx, op, in)
}
