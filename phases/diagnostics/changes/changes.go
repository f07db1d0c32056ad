// Package changes compares the profile of a host with its record and with the profiles of healthy hosts. It does no I/O.
package changes

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
)

// sections lists the sections of a history. Those that are more likely to explain a failure come first.
var sections = []string{
	"firewall", "mount", "link", "route", "routing rule", "static neighbor", "address", "resolver", "hosts entry", "identity", "sysctl", "kernel error",
	"failed unit", "masked unit", "swap", "kernel", "running unit", "enabled unit", "modified file", "package", "boot",
}

// individual lists the sections in which healthy hosts differ from each other.
var individual = []string{"address", "hosts entry", "identity", "boot"}

// relevance orders the differences.
type relevance int

const (
	onlyHere   relevance = iota // it has changed, and not in the same way on the healthy hosts
	everywhere                  // it has changed, and the healthy hosts work with the new value
	unchanged                   // it differs from the healthy hosts, and already did while the host worked
)

type difference struct {
	observe.Item
	relevance relevance
	values    string // empty for an event
	position  int    // among those with the same section and relevance
}

// Limits of one finding.
const (
	mostDifferences = 25
	mostRunes       = 120
)

// Describe returns a warning with the differences of a host, the most relevant first, or nothing if there are none.
// peers has the profiles of healthy hosts in the same pool.
func Describe(name string, h observe.History, peers []observe.Profile) []finding.Finding {
	found := compare(h, peers)
	if len(found) == 0 {
		return nil
	}
	clauses := []string{"differences from the healthy hosts of its pool (the host has no record of a healthy run)"}
	if !h.Recorded.IsZero() {
		clauses[0] = "differences since the last healthy run, at " + h.Recorded.UTC().Format(time.DateTime) + " UTC"
	}
	for _, d := range found[:min(len(found), mostDifferences)] {
		clauses = append(clauses, plain(d.Section+" "+d.Key)+d.values)
	}
	if more := len(found) - mostDifferences; more > 0 {
		clauses = append(clauses, fmt.Sprintf("and %d more", more))
	}
	return []finding.Finding{{Host: name, Check: finding.Changes, Severity: finding.SeverityWarning, Message: strings.Join(clauses, "\n")}}
}

// compare lets the sections take turns, so that one with many differences hides no other.
func compare(h observe.History, peers []observe.Profile) (out []difference) {
	items, counts := observe.Profile{}, map[difference]int{}
	for _, p := range append([]observe.Profile{h.Now, h.Then}, peers...) {
		maps.Copy(items, p)
	}
	add := func(d difference) {
		group := difference{Item: observe.Item{Section: d.Section}, relevance: d.relevance}
		d.position = counts[group]
		counts[group]++
		out = append(out, d)
	}
	for _, event := range slices.Compact(slices.Clone(h.Events)) {
		add(difference{Item: event})
	}
	for _, item := range slices.SortedFunc(maps.Keys(items), func(a, b observe.Item) int {
		return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Section, b.Section))
	}) {
		if d, differs := compareItem(item, h, peers); differs {
			add(d)
		}
	}
	slices.SortStableFunc(out, func(a, b difference) int {
		return cmp.Or(cmp.Compare(a.relevance, b.relevance), a.position-b.position, slices.Index(sections, a.Section)-slices.Index(sections, b.Section))
	})
	return out
}

// compareItem uses the peers only if they agree with each other.
func compareItem(item observe.Item, h observe.History, peers []observe.Profile) (d difference, differs bool) {
	now, then, recorded := h.Now[item], h.Then[item], !h.Recorded.IsZero()
	agree := len(peers) > 0 && !slices.Contains(individual, item.Section) && !slices.ContainsFunc(peers, func(p observe.Profile) bool { return p[item] != peers[0][item] })
	changed, alone := recorded && now != then, agree && now != peers[0][item]
	if changed && item.Section == "sysctl" && strings.Contains(item.Key, ".conf.") && (now == "" || then == "") {
		return d, false // The link itself is listed.
	}
	d.Item = item
	var notes []string
	switch {
	case changed:
		notes = append(notes, "was "+plain(then))
	case recorded:
		d.relevance, notes = unchanged, append(notes, "unchanged")
	}
	switch {
	case alone:
		notes = append(notes, "healthy hosts: "+plain(peers[0][item]))
	case agree:
		d.relevance, notes = everywhere, append(notes, "same on healthy hosts")
	}
	d.values = fmt.Sprintf(" is %s (%s)", plain(now), strings.Join(notes, ", "))
	return d, changed || alone
}

// control matches the characters that could end a line or steer a terminal.
var control = regexp.MustCompile(`\p{Cc}`)

// plain returns a host's text for use within one short line.
func plain(text string) string {
	if runes := []rune(text); len(runes) > mostRunes {
		text = string(runes[:mostRunes]) + "..."
	}
	return cmp.Or(control.ReplaceAllString(text, "?"), "absent")
}
