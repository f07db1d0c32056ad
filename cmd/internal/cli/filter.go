package cli

import (
	"log/slog"

	"clusterctl/cmd/internal/view"
	workflow "clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/report/redact"
)

// filteredFindings returns findings as they are printed. Their messages may quote other programs.
func (o *clusterOptions) filteredFindings(findings []finding.Finding) []view.Finding {
	shown := shownFindings(findings)
	for i := range shown {
		shown[i].Message = o.filter.Message(shown[i].Message)
	}
	return shown
}

// filteredPlan returns a plan as it is printed. A secret of one field is also hidden where another field repeats it.
func (o *clusterOptions) filteredPlan(p workflow.Plan) view.Plan {
	shown, filter := shownPlan(p), o.filter.Message
	shown.Notes, shown.Errors = p.Notes.Map(filter), nil
	if shown.Impact != nil {
		for i, w := range shown.Impact.Withdrawals {
			shown.Impact.Withdrawals[i].What = filter(w.What)
		}
		for i, e := range shown.Impact.OtherEffects {
			shown.Impact.OtherEffects[i].What = filter(e.What)
		}
	}
	for _, warning := range p.Warnings {
		shown.Warnings = append(shown.Warnings, filter(warning))
	}
	for _, problem := range p.Errors {
		shown.Errors = append(shown.Errors, filter(problem))
	}
	for _, phase := range shown.Phases {
		for _, host := range phase.Hosts {
			for i := range host.Steps {
				step := &host.Steps[i]
				step.Title, step.Why = filter(step.Title), filter(step.Why)
				for j := range step.Changes {
					change := &step.Changes[j]
					change.Old, change.New = filter(change.Old), filter(change.New)
				}
			}
		}
	}
	return shown
}

// filterLog passes the text and the errors of log records through a filter.
func filterLog(filter *redact.Filter) func([]string, slog.Attr) slog.Attr {
	return func(_ []string, a slog.Attr) slog.Attr {
		if kind := a.Value.Kind(); kind == slog.KindString || kind == slog.KindAny {
			if text := filter.Message(a.Value.String()); text != a.Value.String() {
				a.Value = slog.StringValue(text)
			}
		}
		return a
	}
}
