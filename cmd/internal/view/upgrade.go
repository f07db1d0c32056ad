package view

import (
	"fmt"
	"strings"

	"clusterctl/phases/backup/rehearsal"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/upgrade"
	"clusterctl/provision/remedy"
)

// Upgrade is the way of a cluster to another version: what upgrade plan shows.
type Upgrade struct {
	Cluster    string           `json:"cluster"`
	Versions   []string         `json:"versions"`         // of Kubernetes on the way, the wanted one last; empty when all runs as wanted
	Former     string           `json:"former,omitempty"` // version that the control plane keeps emulating
	Components []upgrade.Change `json:"components"`       // in the order in which they move
	Stages     []engine.Stage   `json:"stages"`           // what is restarted, in order
	Disruption []string         `json:"disruption"`       // what users of the cluster may notice

	Findings  []Finding         `json:"findings,omitempty"` // text shows them separately
	Rehearsal *rehearsal.Report `json:"rehearsal,omitempty"`
	Errors    []string          `json:"-"` // for Markdown, whose readers do not see standard error
}

// Upgrade writes u.
func (o Output) Upgrade(u Upgrade) error {
	o, u = filterValues(o, u)
	if o.Format == Markdown {
		return o.print(upgradeMarkdown(u))
	}
	return o.write(u, func() string { return o.upgradeText(u) + o.rehearsalText(u.Rehearsal) })
}

func (o Output) upgradeText(u Upgrade) string {
	paint := palette(o.Color)
	var b strings.Builder
	head := paint.bold("Cluster " + oneLine(u.Cluster) + ": ")
	if len(u.Components) == 0 {
		return head + "every component runs the desired version.\n"
	}
	fmt.Fprintf(&b, "%supgrade to Kubernetes %s\n", head, oneLine(strings.Join(u.Versions, ", then ")))
	if u.Former != "" {
		b.WriteString(soaks(u.Former))
	}
	b.WriteString("\n")
	var rows [][]string
	for _, c := range u.Components {
		rows = append(rows, []string{c.Component, strings.Join(c.From, ", "), c.To})
	}
	b.WriteString(o.table([]string{"COMPONENT", "RUNNING", "DESIRED"}, rows))
	b.WriteString("\n" + paint.bold("ORDER") + "\n")
	b.WriteString("  1. backup: a verified snapshot of etcd\n  2. bundle: upload the new binaries alongside the current ones\n")
	for i, s := range u.Stages {
		fmt.Fprintf(&b, "  %d. %s\n", i+3, oneLine(stageText(s)))
	}
	b.WriteString("\n" + paint.bold("DISRUPTION") + "\n")
	for _, line := range u.Disruption {
		b.WriteString("  - " + oneLine(line) + "\n")
	}
	return b.String()
}

// stageText is a stage on one line: etcd: restart etcd on cp-1, then cp-3.
func stageText(s engine.Stage) string {
	var batches []string
	for _, hosts := range s.Batches {
		batches = append(batches, strings.Join(hosts, " and "))
	}
	text := fmt.Sprintf("%s: restart %s on %s", s.Phase, strings.Join(s.Units, " and "), strings.Join(batches, ", then "))
	if s.Drains {
		text += " (each node is drained first)"
	}
	return text
}

// Paused is what upgrade says when it ends where it was told to.
type Paused struct {
	Cluster string `json:"cluster"`
	After   string `json:"pausedAfter"` // host or phase
	Spec    string `json:"spec"`        // path
	To      string `json:"-"`           // the target version, if it differs from the one in the spec
}

// Paused writes the end of a part of an upgrade and what to do next.
func (o Output) Paused(p Paused) error {
	return o.write(p, func() string {
		args := []string{p.Spec}
		if p.To != "" {
			args = append(args, "--to", p.To)
		}
		return fmt.Sprintf("Cluster %s: paused after %s; %s\n", oneLine(p.Cluster), oneLine(p.After), remedy.Do("to continue").Run("clusterctl", "upgrade").Args(args...))
	})
}

// BundleDiff is what an upgrade from one bundle to another changes on a host.
type BundleDiff struct {
	From      string           `json:"from"` // versions of Kubernetes
	To        string           `json:"to"`
	Artifacts []ArtifactChange `json:"artifacts"` // that differ
	Bytes     int64            `json:"bytes"`     // that travel to a host which has From
}

// ArtifactChange is one file of two bundles.
type ArtifactChange struct {
	Name string `json:"name"`
	From string `json:"fromVersion"` // empty: not in it
	To   string `json:"toVersion"`
	Size int64  `json:"size"` // bytes, in To
}

// BundleDiff writes d.
func (o Output) BundleDiff(d BundleDiff) error {
	return o.write(d, func() string {
		if len(d.Artifacts) == 0 {
			return fmt.Sprintf("%s and %s hold the same files.\n", d.From, d.To)
		}
		var rows [][]string
		for _, a := range d.Artifacts {
			rows = append(rows, []string{a.Name, dash(a.From), dash(a.To), humanSize(a.Size)})
		}
		var b strings.Builder
		b.WriteString(o.table([]string{"ARTIFACT", "IN " + d.From, "IN " + d.To, "SIZE"}, rows))
		fmt.Fprintf(&b, "\nAn upgrade from %s transfers up to %s to each host.\n", d.From, humanSize(d.Bytes))
		return b.String()
	})
}
