package pending

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/phases/model/command"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
)

// PartialUpgrade is recorded as the pause of an upgrade that leaves some worker pools at their version.
const PartialUpgrade = "the selected hosts"

// rebootLifetime is how long the progress of a stopped reboot is used. It ends before the next run of a daily job, which
// would otherwise skip the hosts that were patched the day before.
const rebootLifetime = 20 * time.Hour

// Settles reports whether a run has applied the whole spec to all hosts, so that no earlier run matters.
func Settles(run state.Run) bool {
	return run.Result == state.Done && run.Rollout.PauseAfter == "" && RuleFor(PausedUpgrade, command.Recorded(run.Command)) == Continue
}

// last returns the last run of a command, or the zero value.
func (r Records) last(c command.Command) state.Run {
	for _, run := range slices.Backward(r.Runs) {
		if command.Recorded(run.Command) == c {
			return run
		}
	}
	return state.Run{}
}

// resume returns the command line that continues a run. If the run has recorded none, the command has no flags.
func (r Records) resume(run state.Run, c command.Command) remedy.Command {
	if line := run.Rollout.Suggestion(r.Spec); line != nil {
		return line
	}
	return r.line(c)
}

// Pause returns the last run that was asked to pause, unless a later one has applied the whole spec.
func (r Records) Pause() (state.Run, bool) {
	for _, run := range slices.Backward(r.Runs) {
		if Settles(run) {
			break
		}
		if run.Rollout.PauseAfter != "" {
			return run, true
		}
	}
	return state.Run{}, false
}

// afterPause returns the command line of a paused run without the flags that have left pools out.
func afterPause(run state.Run, line remedy.Command) remedy.Command {
	if run.Rollout.PauseAfter != PartialUpgrade {
		return line
	}
	return slices.DeleteFunc(line, func(arg string) bool { return arg == "--control-plane-only" || strings.HasPrefix(arg, "--workers=") })
}

func (r Records) rollout() []Operation {
	if run, paused := r.Pause(); paused {
		resume := afterPause(run, r.resume(run, command.Up))
		return []Operation{{Kind: PausedUpgrade, Since: run.Started, Hosts: run.Restarted, Message: "an upgrade is paused after " + run.Rollout.PauseAfter, Resume: resume}}
	}
	run := r.last(command.Up)
	replaced := r.last(command.Replace) // It applies the spec to all hosts.
	if run.ID == "" || run.Result == state.Done || replaced.Result == state.Done && replaced.Steps > 0 && replaced.Started.After(run.Started) {
		if r.UnrecordedUpgrade {
			return []Operation{{Kind: PausedUpgrade, Message: "an upgrade is not finished, and this copy of the state has no record of it", Resume: r.line(command.Up)}}
		}
		return nil
	}
	return []Operation{{Kind: StoppedRollout, Since: run.Started, Hosts: run.Restarted, Message: fmt.Sprintf("the last run of %q has not finished", run.Command), Resume: r.resume(run, command.Up)}}
}

// RebootExpired reports whether the progress of an unfinished reboot is too old to be used.
func (r Records) RebootExpired(now time.Time) bool {
	active := r.Reboot.Started
	for _, run := range r.Runs {
		if command.Recorded(run.Command) == command.Reboot && run.Last.Time.After(active) {
			active = run.Last.Time
		}
	}
	return now.Sub(active) > rebootLifetime
}

// LastApplied returns the last run with a commit that changed the cluster. After uncommitted changes, the first
// successful run of a clean checkout counts too. runs starts with the newest.
func LastApplied(runs []state.Record) (last *state.Record) {
	uncommitted := false
	for i, r := range slices.Backward(runs) {
		if name, _, _ := strings.Cut(r.Command, " "); command.Recorded(name) != command.Up { // A single phase counts too.
			continue
		}
		clean := r.Origin.Commit != "" && !r.Origin.Modified
		if len(r.Steps) == 0 && (!uncommitted || !clean || r.Result != state.Done) {
			continue
		}
		if uncommitted = !clean; r.Origin.Commit != "" {
			last = &runs[i]
		}
	}
	return last
}
