package troubleshoot

import (
	"context"
	"errors"
	"fmt"
	"time"

	"clusterctl/phases/diagnostics/status"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
)

// statusPeriod is the time between two surveys of AwaitHealthy.
const statusPeriod = 5 * time.Second

var errStillRunning = errors.New("a run is still changing the cluster")

// AwaitHealthy repeats Status until no run is in progress and it finds no problem. If the time runs out, it returns the
// last status, and in unmet why the cluster is not healthy. Without a limit, a run in progress does not count.
func AwaitHealthy(ctx context.Context, s session.Session, limit time.Duration) (seen status.Status, unmet, err error) {
	end, said := time.Now().Add(limit), ""
	for {
		if seen, err = Status(ctx, s); err != nil {
			return seen, nil, err
		}
		if unmet = seen.Verdict(); unmet == nil && seen.Running && limit > 0 {
			unmet = errStillRunning
		}
		if unmet == nil || !time.Now().Before(end) {
			return seen, unmet, nil
		}
		reason := unmet.Error()
		if len(seen.Problems) > 0 {
			reason = seen.Problems[0].Statement()
		}
		if reason != said && s.Notice != nil {
			said = reason
			s.Notice("", "waiting for the cluster to become healthy: "+reason)
		}
		select {
		case <-time.After(min(statusPeriod, time.Until(end))):
		case <-ctx.Done():
			return seen, unmet, ctx.Err()
		}
	}
}

// WatchedRunTest is the test that is skipped if the history does not show how the watched run ended.
const WatchedRunTest = "result of the watched run"

// JudgeWatched returns an error unless the run that held the lock has succeeded. seen is the status after that run.
func JudgeWatched(watched session.ActiveRun, seen *status.Status) error {
	last := seen.LastRun
	switch {
	case seen.Running: // The last run of the history may be the new one.
		seen.Untested = append(seen.Untested, status.Untested{Test: WatchedRunTest, Reason: "another run has started since"})
	case last.Started.IsZero() || last.Finished() && last.Ended.Before(watched.Since):
		seen.Untested = append(seen.Untested, status.Untested{Test: WatchedRunTest, Reason: "this machine's state does not have its history"})
		if watched.Pausing {
			return errors.New("the watched run was asked to pause")
		}
	case last.Result != state.Done:
		return fmt.Errorf("the watched run %s did not finish", last.ID)
	}
	return nil
}
