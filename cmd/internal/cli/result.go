package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/pending"
	workflow "clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// outcome collects the result of a command that changes one cluster.
type outcome struct {
	repeat remedy.Command // the command, with a placeholder for the spec
	flags  []string       // of this invocation, which a resume command keeps

	report       *workflow.Report
	session      *session       // the latest; nil if none was opened
	plan         *workflow.Plan // of a dry run
	paused       remedy.Command // continues a command that has succeeded in part
	certificates *int           // that a rotation has reissued
	several      bool           // each cluster has its own outcome
}

// addControls gives a command that changes a cluster its preview, its deadline and the common result. It reports no
// result if one of the flags in readOnly is set. The call follows the command's RunE.
func (o *clusterOptions) addControls(cmd *cobra.Command, readOnly ...*bool) {
	o.addControlFlags(cmd)
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if slices.ContainsFunc(readOnly, func(set *bool) bool { return *set }) {
			return run(cmd, args)
		}
		o.outcome = outcome{repeat: resumeCommand(cmd, args)}
		if o.streams.resumed != nil { // The file of --plan may be on another machine.
			o.outcome.repeat = remedy.Clusterctl("resume", state.SpecPlaceholder)
		}
		for _, name := range []string{"bundle-dir", "output", "yes"} {
			if cmd.Flags().Changed(name) {
				o.outcome.flags = append(o.outcome.flags, "--"+name+"="+flagValue(cmd, name))
			}
		}
		return o.reported(cmd.Context(), func() error { return run(cmd, args) })
	}
}

func (o *clusterOptions) addControlFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&o.dryRun, "dry-run", false, "show the plan with the impact of the whole command, and change nothing")
	cmd.Flags().Var(&o.deadline, "deadline", "start no further host after this `time`, such as 45m or 2030-01-31T06:00:00Z, and exit with 8 if work remains")
}

// reported runs a command for one cluster. With JSON, it adds the common fields to the command's result, however it ends.
func (o *clusterOptions) reported(ctx context.Context, do func() error) error {
	if o.outcome.repeat == nil {
		return do()
	}
	o.outcome = outcome{repeat: o.outcome.repeat, flags: o.outcome.flags, report: new(workflow.Report)}
	began, stdout := time.Now(), o.streams.Out
	var own bytes.Buffer
	if o.format == view.JSON {
		o.streams.Out = &own
	}
	err := do()
	o.streams.Out = stdout
	out := view.NewOutput(stdout, o.format)
	switch {
	case o.outcome.several && own.Len() > 0:
		return errors.Join(err, out.JSON(json.RawMessage(own.Bytes())))
	case o.outcome.several:
		return err
	case o.dryRun:
		return o.showDryRun(out, err)
	}
	result := o.result(ctx, err, time.Since(began))
	if o.format == view.JSON {
		return errors.Join(err, out.Result(result, own.Bytes()))
	}
	if err == nil && result.Changes.Total > 0 {
		o.notice("", view.TotalTime(result.Changes.Total, time.Since(began)))
	}
	return err
}

// showDryRun writes the plan at which a command has stopped.
func (o *clusterOptions) showDryRun(out view.Output, err error) error {
	if errors.Is(err, workflow.ErrDryRun) {
		err = nil
	}
	plan := o.outcome.plan
	if plan == nil && err != nil {
		return err
	}
	plan = cmp.Or(plan, &workflow.Plan{Cluster: o.outcome.session.Name()})
	shown := o.filteredPlan(*plan)
	shown.Findings = o.filteredFindings(o.outcome.report.Summary().Findings)
	return errors.Join(err, out.Plan(shown, plan.Whole))
}

func (o *clusterOptions) result(ctx context.Context, err error, took time.Duration) view.Result {
	if failed, ok := errors.AsType[*finding.Error](err); ok { // The checks under the lock show none.
		o.outcome.report.Found(failed.Findings...)
	}
	did := o.outcome.report.Summary()
	r := view.Result{Command: o.invocation, ExitCode: exitCode(ctx, err), Runs: did.Runs, Seconds: int(took.Seconds()), RemainingHosts: did.Remaining,
		Findings: o.filteredFindings(did.Findings), Changes: view.Changes{Phases: did.Steps, Hosts: did.Changed, Certificates: o.outcome.certificates}}
	for _, steps := range did.Steps {
		r.Changes.Total += steps
	}
	if len(did.Runs) > 0 {
		r.Run = did.Runs[len(did.Runs)-1]
	}
	resume, s := o.outcome.paused, o.outcome.session
	switch {
	case err == nil && resume != nil:
		r.Outcome = "paused"
	case err == nil && r.Changes.Total > 0:
		r.Outcome = "changed"
	case err == nil:
		r.Outcome = "unchanged"
	case r.ExitCode == exitInterrupted:
		r.Outcome = "interrupted"
	case r.ExitCode == exitDeadline:
		r.Outcome = "stopped"
	case r.Changes.Total == 0 && (r.ExitCode == exitUsage || errors.Is(err, errDeclined)):
		r.Outcome = "refused"
	default:
		r.Outcome = "failed"
	}
	if s != nil {
		if r.Cluster = s.Name(); err != nil && r.Outcome != "refused" {
			resume = s.afterFailure(len(did.Runs))
		}
		if err != nil {
			err = withSpecPath(err, s.Spec.Path)
		}
	}
	if r.ExitCode == exitInterrupted && errors.Is(err, context.Canceled) {
		err = errInterrupted
	}
	if err != nil {
		r.Error = view.NewFailure(errorCode(err, r.ExitCode), o.filter.Error(err))
	}
	if resume != nil {
		r.Resume = slices.Concat(resume, o.outcome.flags)
	}
	return r
}

// afterFailure returns the command that continues this one. Repeating a finished restore would discard newer writes.
func (s *session) afterFailure(runs int) remedy.Command {
	if command.Recorded(s.Invocation) == command.Restore && runs > 0 {
		if id, _, err := s.State.Identity(); err == nil && id.Restore == nil {
			return remedy.Clusterctl(string(command.Up), s.Spec.File)
		}
	}
	line := slices.Clone(s.outcome.repeat)
	line[slices.Index(line, state.SpecPlaceholder)] = s.Spec.File
	return line
}

// notePausedUpgrade records how to continue an upgrade that has succeeded for some of the hosts.
func (s *session) notePausedUpgrade() {
	unfinished, _ := s.Unfinished() // status reports an unreadable journal.
	if op, paused := pending.Find(unfinished, pending.PausedUpgrade); paused {
		s.outcome.paused = op.Resume
	}
}

// errorCode returns the identifier of an error that ends a command with an exit code. docs/reference/json.md lists them.
func errorCode(err error, exit int) string {
	coded, hasCode := errors.AsType[*workflow.CodedError](err)
	stopped, _ := errors.AsType[*engine.DeadlineError](err)
	switch {
	case exit == exitInterrupted:
		return "interrupted"
	case hasCode:
		return coded.Code
	case stopped != nil && stopped.Paused:
		return "pause-requested"
	case errors.As(err, new(*spec.Error)), errors.As(err, new(*spec.ReadError)):
		return "invalid-spec"
	case errors.As(err, new(*UsageError)):
		return "usage"
	case exit == exitFailed && errors.As(err, new(*finding.Error)):
		return "check-failed"
	}
	return cmp.Or(map[int]string{exitUsage: "refused", exitUnreachable: "unreachable", exitLocked: "locked", exitDeadline: "deadline"}[exit], "failed")
}
