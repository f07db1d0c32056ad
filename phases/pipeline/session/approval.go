package session

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// Approval is what the operator has confirmed so far. All runs of a command share it.
type Approval struct {
	given   bool
	effects []Effect
}

// ErrDryRun ends a command with Session.DryRun at the point where it would prompt or take a lock.
var ErrDryRun = errors.New("this is a dry run, so nothing was changed")

// Approve returns nil if the command may have an impact, which has been shown and may be nil. If continues is set, an
// earlier confirmation of the command applies, unless the impact exceeds it.
func (s Session) Approve(ctx context.Context, impact *Impact, question string, continues bool) error {
	if err := s.CheckImpact(impact); err != nil {
		return err
	}
	if s.DryRun {
		return ErrDryRun
	}
	a, effects := s.Approval, impact.Effects()
	if a == nil {
		a = &Approval{given: true, effects: effects}
	}
	if continues && a.given {
		more := Beyond(effects, a.effects)
		if len(more) == 0 {
			return nil
		}
		s.Warnf("preflight", "this plan exceeds the confirmed impact, because it would also do this: %s", prose.Few(more))
	}
	if err := s.Operator.Confirm(ctx, question); err != nil {
		return err
	}
	a.given, a.effects = true, append(a.effects, effects...)
	return nil
}

// MayStart is for a command without a runbook. It returns ErrDryRun after showing the plan, or an error if the deadline has passed.
func (s Session) MayStart(plan func() (Plan, error)) error {
	if !s.DryRun {
		return s.Deadline.Check("the run")
	}
	p, err := plan()
	if err != nil {
		return err
	}
	return cmp.Or(s.Operator.ShowPlan(p), ErrDryRun)
}

// CheckImpact refuses an impact that Session.Allow does not cover.
func (s Session) CheckImpact(impact *Impact) error {
	if s.Allow == nil || impact == nil {
		return nil
	}
	allowed := func(e Effect) bool { return slices.Contains(s.Allow, e.Kind) }
	if more := Beyond(slices.DeleteFunc(impact.Effects(), allowed), nil); len(more) > 0 {
		var kinds []string
		for _, kind := range impact.Kinds() {
			kinds = append(kinds, string(kind))
		}
		return WithCode("impact-not-allowed", remedy.With(remedy.Refuse("--allow does not cover this: %s", prose.Few(more)),
			remedy.Do("review the plan, and pass --allow %s to apply it", strings.Join(kinds, ","))))
	}
	if impact.Incomplete {
		return WithCode("impact-unknown", remedy.With(remedy.Refuse("cannot enforce --allow, because the impact is incomplete"),
			remedy.Do("review the plan, and apply it without --allow")))
	}
	return nil
}

// CodedError is an error with an identifier for scripts, which is stable across releases.
type CodedError struct {
	error
	Code string
}

func (e *CodedError) Unwrap() error { return e.error }

// WithCode returns err as a *CodedError.
func WithCode(code string, err error) error { return &CodedError{err, code} }
