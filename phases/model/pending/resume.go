package pending

import (
	"cmp"

	"clusterctl/phases/model/command"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
)

// OpenRun returns the run that "resume" continues, and its command: the last run if it has not finished, or else the stopped
// or paused run of an unfinished operation. It never returns a step that needs a decision, such as the end of an adoption
// or a restore. The command is nil if there is no such run.
func (r Records) OpenRun() (state.Run, remedy.Command) {
	if r.Restore.ID != "" || len(r.Runs) == 0 {
		return state.Run{}, nil
	}
	stopped := func(run state.Run) bool { return run.Result != state.Done && run.Rollout.Resume != "" }
	if last := r.Runs[len(r.Runs)-1]; stopped(last) {
		return last, last.Rollout.Command(r.Spec)
	}
	for _, op := range List(r) {
		c := cmp.Or(op.Command, command.Up)
		if c == command.RotateKeys {
			c = command.RotateCertificates
		}
		switch run := r.last(c); {
		case stopped(run):
			return run, run.Rollout.Command(r.Spec)
		case op.Kind == PausedUpgrade && run.Rollout.PauseAfter != "":
			return run, afterPause(run, run.Rollout.Command(r.Spec))
		}
	}
	return state.Run{}, nil
}
