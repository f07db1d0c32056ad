package troubleshoot

import (
	"testing"
	"time"

	"clusterctl/phases/diagnostics/status"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
)

func TestWatchedRunIsNotJudgedByALaterOne(t *testing.T) {
	seen := status.Status{Running: true, LastRun: state.Run{ID: "later", Started: time.Now()}}
	if err := JudgeWatched(session.ActiveRun{}, &seen); err != nil || len(seen.Untested) != 1 {
		t.Errorf("error %v, untested %v", err, seen.Untested)
	}
}
