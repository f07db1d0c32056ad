package operation

import (
	"strings"

	"clusterctl/phases/state"
	"clusterctl/phases/status"
	"clusterctl/provision/remedy"
)

// pendingRollout returns the rollout that a run left paused or stopped, or nil. The run must have ended.
func (o *Operation) pendingRollout(last state.Run) *status.Rollout {
	if last.Rollout.Resume == "" || last.Result == state.Done && last.Rollout.PauseAfter == "" {
		return nil
	}
	out := &status.Rollout{State: status.Stopped, Resume: strings.Replace(last.Rollout.Resume, state.SpecPlaceholder, remedy.Word(o.Spec.Path), 1)}
	if last.Result == state.Done {
		out.State, out.After = status.Paused, last.Rollout.PauseAfter
	}
	out.Reason, _, _ = strings.Cut(last.Error, "\n")
	return out
}
