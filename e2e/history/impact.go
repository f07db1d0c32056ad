package history

import (
	"regexp"
	"slices"
	"strings"
)

// DisruptionKind is a class of things that a run must announce.
type DisruptionKind string

// Values of DisruptionKind.
const (
	Restart  DisruptionKind = "restart"  // A step has ended a running process.
	Drain    DisruptionKind = "drain"    // A step has evicted a pod.
	Deletion DisruptionKind = "deletion" // A step has deleted a Node or a host's installation.
	Outage   DisruptionKind = "outage"   // A step has evicted the last ready pod of a Deployment.
)

// Disruption is what a site has seen a run do to a host.
type Disruption struct {
	Kind      DisruptionKind
	Host      string
	Component string // of a Restart, or the workload of an Outage
}

func (d Disruption) String() string {
	return strings.TrimSpace(d.Host + ": " + string(d.Kind) + " " + d.Component)
}

// impact has the items of a printed impact, by the label of their row.
type impact map[string][]string

var (
	impactRow   = regexp.MustCompile(`^  (?:([A-Z][A-Za-z ]+):)? *(.*)`)
	impactWord  = regexp.MustCompile(`[^ ,()]+`)
	omitsHosts  = regexp.MustCompile(`and \d+ more`)
	wholeHost   = []string{"Hosts added", "Hosts removed", "Hosts replaced"}
	drainLabels = []string{"Drains", "Evictions"}
)

// firstImpact returns the impact that a command has printed before its confirmation.
func firstImpact(output string) impact {
	_, text, _ := strings.Cut(output, "Impact\n")
	text, _, _ = strings.Cut(text, "\n\n")
	out, label := impact{}, ""
	for line := range strings.Lines(text) {
		if m := impactRow.FindStringSubmatch(line); m != nil {
			if m[1] != "" {
				label = m[1]
			}
			out[label] = append(out[label], m[2])
		}
	}
	return out
}

// names reports whether one item of the given rows has a host, and a component unless that is empty.
func (i impact) names(labels []string, host, component string) bool {
	return slices.ContainsFunc(labels, func(label string) bool {
		return slices.ContainsFunc(i[label], func(item string) bool {
			words := impactWord.FindAllString(item, -1)
			hasComponent := component == "" || slices.Contains(words, component) || strings.HasPrefix(item, "and ")
			return hasComponent && (slices.Contains(words, host) || omitsHosts.MatchString(item))
		})
	})
}

// covers reports whether the impact announces a disruption. A host that is added, removed or replaced may suffer any.
func (i impact) covers(d Disruption) bool {
	switch {
	case d.Kind == Outage: // Its pod may have moved since the plan.
		return i.names([]string{"Workloads down"}, d.Component, "")
	case i.names(wholeHost, d.Host, ""):
		return true
	case d.Kind == Restart:
		return i.names([]string{"Restarts", "Stops"}, d.Host, d.Component)
	case d.Kind == Drain:
		return i.names(drainLabels, d.Host, "") || i.names([]string{"Restarts"}, d.Host, "pods")
	}
	return false
}

// UnwarnedOutages returns the outages that no warning in the output of a reboot names. A reboot prints no impact.
func UnwarnedOutages(seen []Disruption, output string) (out []string) {
	for _, d := range seen {
		if d.Kind == Outage && !regexp.MustCompile(`will be down[^:]*:[^\n]* `+regexp.QuoteMeta(d.Component)).MatchString(output) {
			out = append(out, d.String())
		}
	}
	return out
}

// Unannounced returns the disruptions that the first impact in a command's output does not name.
func Unannounced(seen []Disruption, output string) (out []string) {
	confirmed := firstImpact(output)
	for _, d := range seen {
		if !confirmed.covers(d) {
			out = append(out, d.String())
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
