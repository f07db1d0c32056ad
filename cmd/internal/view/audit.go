package view

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/phases/diagnostics/audit"
)

// Audit is the result of "audit" for a cluster or a bundle.
type Audit struct {
	Cluster    string `json:"cluster,omitempty"`
	Kubernetes string `json:"kubernetes"`
	audit.Report

	All bool `json:"-"` // the text also lists ignored advisories and version matches
}

// Audit writes the advisories and the commands that fix them.
func (o Output) Audit(a Audit) error {
	return o.write(a, func() string { return o.auditText(a) })
}

func auditStatus(f audit.Finding) string {
	switch {
	case !f.Linked && !f.Own:
		return "version only"
	case f.Ignored != nil:
		return "ignored"
	case f.Replaced:
		return "still running"
	case !f.Linked:
		return "own module"
	}
	return "linked"
}

func (o Output) auditText(a Audit) string {
	var b strings.Builder
	header := []string{"ADVISORY", "STATUS", "COMPONENT", "MODULE", "FOUND", "FIXED IN"}
	if a.Cluster != "" {
		header = append(header, "HOSTS")
	}
	var rows [][]string
	var summaries []string
	for _, f := range a.Findings {
		if !a.All && !f.Open() {
			continue
		}
		hosts := f.Hosts
		if len(hosts) > 4 {
			hosts = append(slices.Clone(hosts[:3]), fmt.Sprintf("and %d more", len(hosts)-3))
		}
		row := []string{f.ID, auditStatus(f), f.Component, f.Module, f.Version, cmp.Or(f.Fixed, "no fix"), strings.Join(hosts, ", ")}
		rows, summaries = append(rows, row[:len(header)]), append(summaries, o.paragraph(oneLine(f.ID)+": ", f.Summary))
	}
	if len(rows) > 0 {
		b.WriteString(o.table(header, rows) + "\n" + strings.Join(slices.Compact(summaries), "") + "\n")
	}
	for _, text := range a.Warnings {
		b.WriteString(o.paragraph("Warning: ", text))
	}
	for _, text := range a.Unchecked {
		b.WriteString(o.paragraph("Incomplete: ", text))
	}
	count := func(status string) int {
		return a.Advisories(func(f audit.Finding) bool { return auditStatus(f) == status })
	}
	database := oneLine(a.Database)
	if !a.Modified.IsZero() {
		database += " of " + a.Modified.Format(time.DateOnly)
	}
	fmt.Fprintf(&b, "Checked %d binaries against %s.\nAdvisories in linked code: %d. Ignored: %d. Version matches only: %d.\n",
		a.Binaries, database, a.Advisories(audit.Finding.Open), count("ignored"), count("version only"))
	if n := a.Advisories(func(f audit.Finding) bool { return f.Open() && f.Fix == "" }); n > 0 {
		fmt.Fprintf(&b, "Advisories that no patch release fixes: %d.\n", n)
	}
	if len(a.Commands) > 0 {
		b.WriteString("\nThese commands install the fixes:\n")
	}
	for _, command := range a.Commands {
		b.WriteString("  " + oneLine(command) + "\n")
	}
	return b.String()
}

// AuditTable is the table of several audits.
func AuditTable() ClusterTable {
	return ClusterTable{Reads: true, Header: []string{"ADVISORIES"}, Row: decoded(func(report audit.Report) []string {
		return []string{strconv.Itoa(report.Advisories(audit.Finding.Open))}
	})}
}
