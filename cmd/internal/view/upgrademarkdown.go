package view

import (
	"fmt"
	"slices"
	"strings"
)

// upgradeMarkdown is an upgrade plan for a pull request comment. Each section gets an equal share of the size limit.
func upgradeMarkdown(u Upgrade) string {
	headline := "every component runs the desired version"
	if len(u.Components) > 0 {
		headline = "upgrade to Kubernetes " + strings.Join(u.Versions, ", then ")
	}
	if u.Former != "" {
		headline += ", emulating " + u.Former
	}
	var versions, order []string
	for _, c := range u.Components {
		versions = append(versions, fmt.Sprintf("%s: %s to %s", c.Component, strings.Join(c.From, ", "), c.To))
	}
	for _, s := range u.Stages {
		order = append(order, stageText(s))
	}
	sections := slices.Concat([]listSection{{"Errors", u.Errors}}, rehearsalSections(u.Rehearsal), []listSection{{"Components", versions}, {"Order", order}, {"Disruption", u.Disruption}})
	sections = slices.DeleteFunc(sections, func(s listSection) bool { return len(s.items) == 0 })
	var b strings.Builder
	fmt.Fprintf(&b, "### Cluster %s: %s\n", markdownText(u.Cluster), markdownText(headline))
	for _, s := range sections {
		limit := b.Len() + markdownSize/len(sections)
		fmt.Fprintf(&b, "\n#### %s\n\n", s.title)
		for i, item := range s.items {
			line := "- " + markdownText(item) + "\n"
			if b.Len()+len(line) > limit {
				fmt.Fprintf(&b, "- %d more in the text and JSON output\n", len(s.items)-i)
				break
			}
			b.WriteString(line)
		}
	}
	return b.String()
}
