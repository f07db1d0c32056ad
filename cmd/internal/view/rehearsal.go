package view

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"clusterctl/phases/backup/rehearsal"
)

// listSection is a titled list that can be written as text or Markdown.
type listSection struct {
	title string
	items []string
}

func rehearsalSections(r *rehearsal.Report) []listSection {
	if r == nil {
		return nil
	}
	summary := fmt.Sprintf("Kubernetes %s compared with %s; objects tested: %d; workloads tested: %d; findings: %d", r.To, r.From, r.Objects, r.Workloads, len(r.Findings))
	var advice []string
	for _, f := range r.Findings {
		if line := fmt.Sprintf("%s: %s", f.Code, f.Code.Remedy()); !slices.Contains(advice, line) {
			advice = append(advice, line)
		}
	}
	return []listSection{{"Rehearsal", []string{summary}}, {"Findings", rehearsalLines(r.Findings)}, {"Next steps", advice},
		{"Also found with the current version", rehearsalLines(r.Existing)}, {"Not tested", r.NotTested}}
}

func rehearsalLines(findings []rehearsal.Finding) (out []string) {
	for _, f := range findings {
		subject := f.Name
		if f.Kind != "" {
			subject = fmt.Sprintf("%s %s (%s)", f.Kind, path.Join(f.Namespace, f.Name), f.APIVersion)
		}
		out = append(out, fmt.Sprintf("%s: %s: %s", f.Code, subject, f.Message))
	}
	return out
}

func (o Output) rehearsalText(r *rehearsal.Report) string {
	var b strings.Builder
	for _, s := range rehearsalSections(r) {
		if len(s.items) > 0 {
			b.WriteString("\n" + palette(o.Color).bold(strings.ToUpper(s.title)) + "\n")
		}
		for _, item := range s.items {
			b.WriteString("  - " + oneLine(item) + "\n")
		}
	}
	return b.String()
}
