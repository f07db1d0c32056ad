package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"clusterctl/phases/backup"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/remedy"
)

// ambiguousLatest is the code of the refusal to choose a source for --from latest.
const ambiguousLatest = "newer-source"

// otherSource ends the preparation of a restore, because the operator has chosen another value of --from.
type otherSource struct{ from string }

func (o *otherSource) Error() string { return "the source " + o.from + " was chosen" }

// chooseNewer asks whether --from latest means the newest snapshot on this machine or a source with newer data. Neither is
// a safe default: the newer data may contain the damage that the restore is to undo. It returns nil for the snapshot.
func chooseNewer(ctx context.Context, r *run.Run, sources backup.Sources, local backup.Kept, options Options) error {
	if options.From != backup.Latest || r.Verdict() != nil { // A refused plan explains why no restore can run.
		return nil
	}
	id, _, err := r.State.Identity()
	if err != nil {
		return err
	}
	if begun := id.Restore; begun != nil && begun.SHA256 == r.Model().Restore.Backup.SHA256 { // That restore has settled the choice.
		sources = slices.DeleteFunc(slices.Clone(sources), func(s backup.Source) bool {
			return s.From == backup.Members || s.Taken.Before(time.UnixMicro(begun.Revision))
		})
	}
	newer := sources.NewerThan(backup.Latest, local)
	if newer == "" {
		return nil
	}
	problem := "--from latest selects " + local.Path + ", but " + newer
	choice, err := choose(ctx, r.Session, problem, sources[0].String(), backup.Describe(local))
	switch {
	case errors.Is(err, session.ErrCannotAsk):
		return session.WithCode(ambiguousLatest, remedy.With(remedy.Refuse("%s", problem),
			remedy.Do("to restore the newest data").Run(commandFor(r.Session, sources.From(), options)...).
				Then("if that data contains the damage that you want to undo, restore the older snapshot").Run(commandFor(r.Session, local.Path, options)...)))
	case errors.Is(err, session.ErrDryRun), choice == 1:
		return nil
	}
	return cmp.Or[error](err, &otherSource{sources.From()})
}

// chooseRemote offers the newest source for --from latest if this machine has no snapshot. If there is none, it returns cause.
func chooseRemote(ctx context.Context, s session.Session, options Options, cause error) error {
	var sources backup.Sources
	err := run.Connect(ctx, s, baseIntent(nil), func(r *run.Run) error {
		sources = r.Backups().Sources(ctx, r.Env.Clients)
		return nil
	})
	if err != nil || sources.From() == "" || sources.From() == backup.Latest || sources[0].Unread != nil {
		return cause
	}
	const problem = "this machine has no snapshot of the cluster"
	if _, err = choose(ctx, s, problem, sources[0].String()); errors.Is(err, session.ErrCannotAsk) || errors.Is(err, session.ErrDryRun) {
		return session.WithCode(ambiguousLatest, remedy.With(remedy.Refuse("%s, but there is %s", problem, sources[0]),
			remedy.Do("to restore the newest data").Run(commandFor(s, sources.From(), options)...)))
	}
	return cmp.Or[error](err, &otherSource{sources.From()})
}

// choose returns the index of the operator's choice. A dry run asks nothing.
func choose(ctx context.Context, s session.Session, problem string, sources ...string) (int, error) {
	switch {
	case s.Unattended:
		return 0, session.ErrCannotAsk
	case s.DryRun:
		return 0, session.ErrDryRun
	}
	return s.Operator.Choose(ctx, fmt.Sprintf("Which data do you want to restore? (%s)", problem), sources)
}

func commandFor(s session.Session, from string, options Options) remedy.Command {
	line := cluster.RestoreCommand(s.Spec.Path, from)
	if options.KeepVersion {
		line = append(line, "--keep-version")
	}
	return line
}
