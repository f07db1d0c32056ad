package troubleshoot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/phases/diagnostics/status"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/model/survey"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
)

// Status takes a brief survey of the hosts of the last run, and judges it. It needs no bundle and no lock.
func Status(ctx context.Context, s session.Session) (seen status.Status, err error) {
	stored, err := s.Keys()
	if err != nil {
		return seen, err
	}
	inv, found, err := s.LastHosts(ctx)
	if err == nil && !found {
		inv, err = s.Inventory(ctx)
	}
	if err != nil {
		return seen, err
	}
	r, err := run.Open(ctx, s, run.Intent{}, inv)
	if err != nil {
		return seen, err
	}
	defer r.Close()
	second, removed := make(chan []finding.Finding, 1), r.Env.Cluster
	go func() { second <- secondCluster(ctx, s, removed) }()
	snapshot, err := survey.Brief(ctx, r.Env.Clients, s.Parallel)
	if err != nil {
		return seen, err
	}
	if seen, err = status.Read(ctx, r.Env, snapshot, stored, s.Parallel); err != nil {
		return seen, err
	}
	seen.Problems = append(<-second, seen.Problems...)
	var offSite []finding.Finding
	seen.OffSite, offSite = s.Backups().OffSite(ctx, r.Env.Clients, seen.At)
	seen.Backup = newestBackup(s, seen.OffSite)
	for _, f := range finding.Override(offSite, s.Spec.Skips) {
		if f.Blocks() {
			seen.Problems = append(seen.Problems, f)
		} else {
			seen.Warnings = append(seen.Warnings, f)
		}
	}
	seen.Warnings = append(seen.Warnings, departures(s)...)
	if seen.Verdict() != nil {
		seen.Warnings = append(seen.Warnings, r.WrongClock(ctx)...)
	}
	err = readLastRun(ctx, r, run.RestoreEvidence(ctx, s, run.Intent{}), &seen)
	return seen, err
}

// newestBackup compares the backups on this machine with the newest one in the bucket, which was taken at offSite.
func newestBackup(s session.Session, offSite time.Time) status.Backup {
	switch local := s.Backups().NewestLocal(); {
	case local.After(offSite):
		return status.Backup{Taken: local, Location: s.State.BackupDir()}
	case !offSite.IsZero():
		return status.Backup{Taken: offSite, Location: s.Copies.String()}
	}
	return status.Backup{Missing: s.Copies == nil && s.Spec.Spec.Etcd.External == nil}
}

// readLastRun adds the unfinished operations and the result of the latest run to a status. evidence may be nil.
func readLastRun(ctx context.Context, r *run.Run, evidence *cluster.Model, seen *status.Status) error {
	records, err := r.Records(evidence)
	if err != nil {
		return err
	}
	last, found := state.Run{}, len(records.Runs) > 0
	if found {
		last = records.Runs[len(records.Runs)-1]
	}
	seen.Unfinished, seen.LastRun = pending.List(records), last
	online := r.Env.Cluster.Inventory
	online.Hosts = r.Env.Cluster.Online(online.Hosts)
	if by, ok := errors.AsType[*state.LockedError](r.Busy(ctx, r.Env.Hosts, online)); ok {
		invocation, started := by.Holder.Command, by.Holder.Since // A run on another machine can have its own journal.
		if found && !last.Finished() {
			invocation, started = last.Command, last.Started
		}
		seen.Unfinished = slices.DeleteFunc(seen.Unfinished, func(op pending.Operation) bool { return op.Kind == pending.StoppedRollout && !last.Finished() })
		seen.Running = true
		seen.Problems = slices.DeleteFunc(seen.Problems, func(f finding.Finding) bool { return f.Code == status.ExtraPodCode }) // That run's drain may need it.
		seen.UnfinishedRun = runWarning("%q is still running (started %s by %s@%s, PID %d)", "clusterctl "+invocation, started.Format(time.DateTime), by.Holder.User, by.Holder.Machine, by.Holder.PID)
		return nil
	}
	if !found {
		return nil
	}
	if last.Result != state.Done {
		seen.UnfinishedRun = stoppedRun(last, records)
		if resume := last.Rollout.Suggestion(r.Spec.Path); resume != nil {
			seen.Rollout = &status.Rollout{State: status.Stopped, Reason: last.Error, Resume: resume}
		}
		return nil
	}
	if pause, paused := records.Pause(); paused {
		op, _ := pending.Find(seen.Unfinished, pending.PausedUpgrade)
		seen.Rollout = &status.Rollout{State: status.Paused, After: pause.Rollout.PauseAfter, Resume: op.Resume}
	}
	if last.Command == string(command.Up) {
		seen.Verified = last.Ended
	}
	return nil
}

func runWarning(format string, args ...any) finding.Finding {
	return finding.Finding{Check: finding.Status, Severity: finding.SeverityWarning, Message: fmt.Sprintf(format, args...)}
}

// stoppedRun describes a run that has failed, or was stopped or interrupted. Only an interrupted one has a repair, which repeats it.
func stoppedRun(last state.Run, records pending.Records) finding.Finding {
	outcome, ended := map[string]string{state.Failed: "failed", state.Stopped: "was stopped"}[last.Result]
	if !ended {
		outcome = "was interrupted"
	}
	c := command.Recorded(last.Command)
	f := runWarning("%q %s (run %s, started %s)", "clusterctl "+last.Command, outcome, last.ID, last.Started.Format(time.DateTime))
	switch {
	case c == command.Restore && records.Restore.ID == "":
		f.Remedy = remedy.Do("the etcd data is already restored, and restoring it again would discard newer writes").Then("finish the remaining steps").Run("clusterctl", "up", records.Spec)
	case c == command.Restore && (records.Unapplied || records.NewerData != ""):
		f.Remedy = pending.List(records)[0].Advice()
	default:
		f.Remedy = remedy.Do("run that command again to continue")
		if resume := last.Rollout.Suggestion(records.Spec); resume != nil && !ended {
			f.Repair = c.Repair(f.Remedy, resume)
		}
	}
	return f
}
