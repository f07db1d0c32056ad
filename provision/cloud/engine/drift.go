package engine

import (
	"context"
	"reflect"
	"slices"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/auto"
	"github.com/pulumi/pulumi/sdk/v3/go/auto/optrefresh"
	"github.com/pulumi/pulumi/sdk/v3/go/common/apitype"
)

// drift asks the cloud for things (URNs) of the state, and gives the steps that put right what was changed
// or deleted there. It changes nothing.
func (e *Engine) drift(ctx context.Context, s auto.Stack, ask []string) ([]Step, error) {
	if len(ask) == 0 {
		return nil, nil
	}
	w := watch(nil)
	_, err := s.PreviewRefresh(ctx, optrefresh.Target(ask), optrefresh.EventStreams(w.events))
	steps, problems := w.close()
	return steps, e.explain("cannot refresh cloud resources", err, problems)
}

// drift notes what the cloud answered for one thing, as the step that puts it right.
func (w *watcher) drift(m apitype.StepEventMetadata) {
	if m.Op != apitype.OpDelete && (m.Op != apitype.OpUpdate || tagged(m) || reformatted(m, m.New, m.Old)) {
		return
	}
	s := w.add(m)
	if s == nil {
		return
	}
	s.Drifted = true
	if s.Op == Delete {
		s.Op = Create
	}
	s.Old, s.New = s.New, s.Old
}

// tagged reports whether others have given a thing or its disk more tags and changed nothing else. These are theirs: there
// are accounts that tag whatever is made, and would do so again.
func tagged(m apitype.StepEventMetadata) bool {
	for _, path := range m.Diffs {
		field := strings.FieldsFunc(path, func(r rune) bool { return r == '.' || r == '[' })[0]
		if field == "tagsAll" {
			continue // it follows from the others
		}
		ours, ok := m.Old.Inputs[field].(map[string]any) // network tags, which firewall rules are for, are a list
		if !ok || !slices.Contains([]string{"tags", "volumeTags", "rootBlockDevice"}, field) || !has(m.New.Inputs[field], ours) {
			return false
		}
	}
	return len(m.Diffs) > 0
}

// has reports whether all of ours is in a value; where both are maps, there may be more.
func has(value, ours any) bool {
	part, ok := ours.(map[string]any)
	if !ok {
		return reflect.DeepEqual(value, ours)
	}
	whole, _ := value.(map[string]any)
	for k, v := range part {
		if k != "__defaults" && !has(whole[k], v) { // plugins note there what they have filled in
			return false
		}
	}
	return true
}

// withDrift puts the steps for what drifted into those of the program. What the program wants to change
// anyway stays its step.
func withDrift(steps, drift []Step) []Step {
	for _, d := range drift {
		i := slices.IndexFunc(steps, func(s Step) bool { return s.URN == d.URN })
		switch {
		case i < 0:
		case steps[i].Op == Same || d.Op == Create && steps[i].Op != Delete:
			steps[i] = d
		default:
			steps[i].Drifted = true
		}
	}
	return steps
}

// Refresh writes into the state what the cloud says of things (URNs). What is gone there is dropped.
func (e *Engine) Refresh(ctx context.Context, things []string) error {
	if len(things) == 0 {
		return nil
	}
	s, ok, err := e.present(ctx)
	if err != nil || !ok {
		return err
	}
	if err := e.clearDeadLock(ctx, &s); err != nil {
		return err
	}
	w := watch(nil)
	_, err = s.Refresh(ctx, optrefresh.Target(things), optrefresh.EventStreams(w.events), optrefresh.SuppressOutputs(), optrefresh.SuppressProgress())
	_, problems := w.close()
	return interrupted(ctx, e.explain("cannot refresh cloud resources", err, problems))
}
