package session

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strings"
	"time"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/storage/lock"
	"clusterctl/phases/storage/state"
)

// newRunID returns an ID that sorts by time.
func newRunID() string { return time.Now().UTC().Format("20060102T150405.000Z") }

// RunID returns the ID of the run in the journal.
func (l *Locked) RunID() string { return l.runID }

func (s Session) openJournal() (*state.Journal, error) {
	journal, err := s.State.Journal()
	if err == nil && s.Origin != nil {
		journal.Origin = s.Origin()
	}
	return journal, err
}

// journalled records the start and the result of do.
func (l *Locked) journalled(ctx context.Context, request LockRequest, do func(context.Context, *Locked) error) (err error) {
	if l.journal, err = l.openJournal(); err != nil {
		return err
	}
	defer func() { _ = l.journal.Close() }()
	l.journal.Rollout, l.journal.Purpose = state.Rollout{Resume: l.Resume.String(), PauseAfter: request.PauseAfter}, request.Purpose
	l.journal.Content = request.Content
	if l.Resume != nil {
		l.Request.Plan = request.Plan
		if l.journal.Rollout.Request, err = l.State.EncodeRequest(l.Request); err != nil { // Only "resume" needs it.
			l.Log.Warn("record the command", "error", err)
		}
	}
	if err := l.journal.Begin(time.Now(), l.runID, l.Invocation); err != nil {
		return err
	}
	l.Report.begin(l.runID)
	err = l.Report.explainPause(l.blame(ctx, do(l.attributed(ctx), l)))
	result := outcome(ctx, err)
	ended := l.journal.End(time.Now(), l.runID, l.Invocation, result, l.Filter.Stored(err))
	if result == state.Interrupted {
		l.warnOfLeftovers(ctx)
	}
	return cmp.Or(err, ended)
}

// outcome returns the journal's word for how a run has ended.
func outcome(ctx context.Context, err error) string {
	_, lost := errors.AsType[*lock.LostError](context.Cause(ctx))
	switch {
	case err == nil:
		return state.Done
	case ctx.Err() != nil && !lost:
		return state.Interrupted
	case errors.As(err, new(*engine.DeadlineError)):
		return state.Stopped
	}
	return state.Failed
}

// attributed lets the API server's audit log attribute the requests of this run.
func (l *Locked) attributed(ctx context.Context) context.Context {
	origin := l.journal.Origin
	return kube.WithOperator(ctx, origin.Version, origin.Who()+"; run "+l.runID)
}

// Record adds a step to the journal. A failure does not stop the run, because no decision depends on the steps.
func (l *Locked) Record(phase, host, step, result string) {
	entry := state.Entry{Time: time.Now(), Run: l.runID, Command: l.Invocation, Phase: phase, Host: host, Step: l.Filter.Message(step), Result: l.Filter.Text(result)}
	if err := l.journal.Step(entry); err != nil {
		l.Log.Warn("write journal", "error", err)
	}
	if result == state.Done {
		l.Report.stepDone(phase, host)
	}
}

// RecordAction adds a command that has changed no host to the journal. issued may be nil.
func (s Session) RecordAction(issued *state.Credential) error {
	journal, err := s.openJournal()
	if err != nil {
		return err
	}
	id := newRunID() + "-" + strings.ToLower(rand.Text()[:4]) // No lock keeps two of these apart.
	return errors.Join(journal.Record(state.Entry{Time: time.Now(), Run: id, Command: s.Invocation, Credential: issued}), journal.Close())
}

// RecordStop adds a failed run to the journal for a rollout that stopped without the lock, so that status shows it.
func (s Session) RecordStop(ctx context.Context, cause error) {
	err := s.Exclusively(context.WithoutCancel(ctx), LockRequest{}, func(context.Context, *Locked) error { return cause })
	if !errors.Is(err, cause) {
		s.Log.Warn("write journal", "error", err)
	}
}

// RepeatsUnfinishedRun reports whether the last run was of the same command with the given arguments, and did not succeed.
func (s Session) RepeatsUnfinishedRun(args ...string) bool {
	journal, err := s.State.Journal()
	if err != nil {
		return false
	}
	last, _, _ := journal.LastRun() // An unreadable journal has no such run.
	line := last.Rollout.Command(s.Spec.Path)
	lacks := func(arg string) bool { return line != nil && !slices.Contains(line, arg) }
	return last.Command == s.Invocation && last.Result != state.Done && !slices.ContainsFunc(args, lacks)
}
