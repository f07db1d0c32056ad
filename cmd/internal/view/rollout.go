package view

import (
	"slices"

	"clusterctl/phases/diagnostics/status"
	"clusterctl/phases/model/pending"
	"clusterctl/provision/remedy"
)

// lastRun describes an unfinished run and a paused or stopped rollout, which may be nil. A stopped rollout is the
// unfinished run, so both share one message.
func (o Output) lastRun(unfinished remedy.Problem, r *status.Rollout) string {
	label := "unfinished run:"
	switch {
	case r == nil && unfinished.IsZero():
		return ""
	case r == nil:
	case r.State == status.Paused:
		label, unfinished = "paused rollout:", remedy.Problemf("the hosts and phases after %s are not updated yet", r.After).With(remedy.Do("to resume it").Run(r.Resume...))
	default:
		if r.Reason != "" {
			unfinished.Cause += ":\n" + headline(r.Reason)
		}
		unfinished.Steps = remedy.Do("to resume the stopped rollout").Run(r.Resume...)
	}
	return o.problems(palette(o.Color).yellow(label)+" ", unfinished)
}

// otherUnfinished returns the unfinished operations that no other part of the text describes.
func (s Status) otherUnfinished() []pending.Operation {
	return slices.DeleteFunc(slices.Clone(s.Unfinished), func(op pending.Operation) bool {
		isLastRun := s.Rollout != nil && slices.Equal(s.Rollout.Resume, op.Resume) && len(op.Abandon) == 0
		return isLastRun || op.Kind == pending.Rotation || op.Kind == pending.Revocation || op.Kind.Code() == pending.OpenAdoption.Code()
	})
}
