package view

import (
	"fmt"

	"clusterctl/phases/status"
)

// rollout describes a paused or stopped rollout, which may be nil.
func (o Output) rollout(r *status.Rollout) string {
	if r == nil {
		return ""
	}
	text := "the last run did not reach its end"
	if r.State == status.Paused {
		text = "the hosts and phases after " + r.After + " are not updated yet"
	}
	return o.message(palette(o.Color).yellow(string(r.State)+" rollout:")+" ", oneLine(fmt.Sprintf("%s; to resume it: %s", text, r.Resume)))
}
