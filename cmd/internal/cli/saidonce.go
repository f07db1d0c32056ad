package cli

import (
	"slices"

	"clusterctl/cmd/internal/view"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// saidOnce replaces the findings of err that were just printed with a reference to them. JSON keeps the whole error,
// because programs read each line separately.
func (o *clusterOptions) saidOnce(err error, printed []finding.Finding) error {
	if err == nil || o.format == view.JSON {
		return err
	}
	var out remedy.Problems
	var repeated []finding.Finding
	context, position := "", 0
	for _, p := range remedy.Explain(err) {
		i := slices.IndexFunc(printed, func(f finding.Finding) bool { return f.Host == p.Host && f.Check == p.Code && f.Blocks() })
		isUnreachable := func(f finding.Finding) bool { return f.Host == p.Host && f.Check == finding.Reachable }
		switch {
		case p.Code == finding.Skipped && slices.ContainsFunc(printed, isUnreachable):
			out = append(out, remedy.Problem{Context: p.Context, Cause: p.Host + " was skipped (see above)"})
		case i >= 0:
			if len(repeated) == 0 {
				context, position = p.Context, len(out)
			}
			repeated = append(repeated, printed[i])
		default:
			out = append(out, p)
		}
	}
	if summary := finding.Summarize(repeated); len(summary) > 0 {
		summary[0].Context = context
		out = slices.Insert(out, position, summary...)
	}
	return remedy.Reword(err, out)
}
