package workflowtest

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/event"
)

// Operator answers questions and remembers what it was shown.
type Operator struct {
	Choice int                         // the index of the answer to each choice
	Answer func(question string) error // nil: yes to all

	mu     sync.Mutex
	Plans  []session.Plan
	Asked  []string
	Found  []finding.Finding
	Events []event.Event
}

func (p *Operator) ShowPlan(plan session.Plan) error { p.Plans = append(p.Plans, plan); return nil }

func (p *Operator) ShowFindings(found []finding.Finding) error {
	p.Found = append(p.Found, found...)
	return nil
}

func (p *Operator) Confirm(_ context.Context, question string) error {
	p.Asked = append(p.Asked, question)
	if p.Answer == nil {
		return nil
	}
	return p.Answer(question)
}

func (p *Operator) ConfirmName(ctx context.Context, question, _ string) error {
	return p.Confirm(ctx, question)
}

// Choose takes the answer with the index Choice.
func (p *Operator) Choose(_ context.Context, question string, _ []string) (int, error) {
	p.Asked = append(p.Asked, question)
	return p.Choice, nil
}

func (p *Operator) Progress() (event.Sink, func()) { return p, func() {} }

func (p *Operator) Emit(e event.Event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.Events = append(p.Events, e)
}

// Warned reports whether a warning has all parts.
func (p *Operator) Warned(parts ...string) bool {
	return slices.ContainsFunc(p.Events, func(e event.Event) bool {
		return e.Kind == event.Warning && !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(e.Message(), part) })
	})
}

// ErrNo is the answer that declines a prompt.
var ErrNo = errors.New("no")
