package view

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/phases/pipeline/run"
)

// SavedPlans writes what the plans in a file allow.
func (o Output) SavedPlans(plans []run.SavedPlan) error {
	return o.write(struct {
		Clusters []run.SavedPlan `json:"clusters"`
	}{plans}, func() string {
		o.Width = 0 // A reviewer needs the whole names.
		var b strings.Builder
		for _, p := range plans {
			fmt.Fprintf(&b, "%s plan %s, %s\n", palette(o.Color).bold("Cluster "+oneLine(p.Cluster)+":"), p.ID(), plural(len(p.Changes), "step"))
			b.WriteString(o.revertsText(p.Reverts))
			var effects, safeguards, steps [][]string
			for _, e := range p.Impact {
				effects = append(effects, []string{string(e.Kind), dash(e.Host), e.What, dash(e.Code)})
			}
			for _, field := range slices.Sorted(maps.Keys(p.Safeguards)) {
				safeguards = append(safeguards, []string{field, p.Safeguards[field]})
			}
			for _, field := range slices.Sorted(maps.Keys(p.Commands)) {
				safeguards = append(safeguards, []string{field, "as reviewed"})
			}
			for _, c := range p.Changes {
				steps = append(steps, []string{dash(c.Host), string(c.Verb), c.Kind, c.Name})
			}
			section := func(rows [][]string, header ...string) {
				if len(rows) > 0 {
					b.WriteString("\n" + o.table(header, rows))
				}
			}
			section(effects, "IMPACT", "HOST", "EFFECT", "CODE")
			section(safeguards, "SAFEGUARD", "VALUE")
			section(steps, "HOST", "VERB", "KIND", "NAME")
			b.WriteString("\n")
		}
		return b.String()
	})
}
