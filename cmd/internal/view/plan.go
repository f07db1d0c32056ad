package view

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/components/resource"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision"
	"clusterctl/provision/remedy"
)

// Verb says what a change or a step does. Others than these are shown as they are.
type Verb = string

const (
	Create  Verb = "create"
	Update  Verb = "update"
	Start   Verb = "start"
	Restart Verb = "restart"
	Delete  Verb = "delete"
	Check   Verb = "check" // what is there is not known
	Keep    Verb = "keep"  // of a provider; not a change, never shown
)

// Plan is what a run would change.
type Plan struct {
	Cluster  string             `json:"cluster"`
	Reverts  *session.Reverted  `json:"reverts,omitempty"`
	Impact   *Impact            `json:"impact,omitempty"`
	Provider []provision.Change `json:"provider"`           // machines and what belongs to them
	Phases   []PhasePlan        `json:"phases"`             // in the order of the run; those without steps may be omitted
	Notes    remedy.Problems    `json:"notes"`              // what a reader must know, such as what cannot be planned yet
	Errors   []string           `json:"errors"`             // why up would refuse it, or could not do all of it; text does not show them
	Findings []Finding          `json:"findings,omitempty"` // text shows them separately
	// Unfinished lists the operations that have begun and not ended.
	Unfinished []pending.Operation `json:"unfinished,omitempty"`
	// Warnings are those of the checks. Only Markdown has them, because the other formats write findings to stderr.
	Warnings []string `json:"-"`
	// FullCommand lists the steps that the text only counts. It is empty if no command previews this run.
	FullCommand remedy.Command `json:"-"`
}

// PhasePlan is the steps of one phase.
type PhasePlan struct {
	Name  string     `json:"name"`
	Doc   string     `json:"doc,omitempty"`
	Hosts []HostPlan `json:"hosts"`
}

// HostPlan is the steps on one host, in order. Host is empty for the cluster as a whole.
type HostPlan struct {
	Host  string `json:"host"`
	Steps []Step `json:"steps"`
}

// Step is one change on a host.
type Step struct {
	Verb  Verb   `json:"verb"`
	Kind  string `json:"kind"`          // of the resource: file, unit, ...
	Title string `json:"title"`         // one line, no secrets
	Why   string `json:"why,omitempty"` // the reason
	// Changes is what an update changes, or the content of a new configuration file.
	Changes []resource.Change `json:"changes,omitempty"`

	FirstStart  bool `json:"-"` // see plan.Step
	OnlyRereads bool `json:"-"`
}

// Summary counts a plan's changes, the provider's and the steps on hosts.
type Summary struct {
	Total int          `json:"total"`
	Verbs map[Verb]int `json:"verbs"`
	Hosts int          `json:"hosts"` // that have steps

	reloads int // start steps for units that already run, which text counts as updates
}

// Summary counts the changes.
func (p Plan) Summary() Summary {
	s := Summary{Verbs: map[Verb]int{}}
	hosts := map[string]bool{}
	for _, c := range p.changes() {
		s.Total++
		s.Verbs[c.Verb]++
	}
	for _, phase := range p.Phases {
		for _, h := range phase.Hosts {
			for _, step := range h.Steps {
				s.Total++
				s.Verbs[step.Verb]++
				if step.OnlyRereads {
					s.reloads++
				}
			}
			if len(h.Steps) > 0 && h.Host != "" {
				hosts[h.Host] = true
			}
		}
	}
	s.Hosts = len(hosts)
	return s
}

// Plan writes p. Markdown is for a comment on a pull request, see planMarkdown. As text, hosts of a phase that have the same steps are
// shown together, and what is only new is counted, unless full is set. JSON is never folded; its fields are those of [Plan] and "summary", a [Summary].
func (o Output) Plan(p Plan, full bool) error {
	o, p = filterValues(o, p)
	if o.Format == Markdown {
		return o.print(o.planMarkdown(p))
	}
	answer := struct {
		Plan
		Summary Summary `json:"summary"`
	}{p.withoutUnchanged(), p.Summary()}
	much := counted
	if full {
		much = whole
	}
	return o.write(answer, func() string { return o.planText(p, much) })
}

// changes is the provider's part without what stays.
func (p Plan) changes() []provision.Change {
	return slices.DeleteFunc(slices.Clone(p.Provider), func(c provision.Change) bool { return c.Verb == Keep })
}

// withoutUnchanged drops the hosts and phases without steps, and the resources that the provider keeps.
func (p Plan) withoutUnchanged() Plan {
	var phases []PhasePlan
	for _, phase := range p.Phases {
		phase.Hosts = slices.DeleteFunc(slices.Clone(phase.Hosts), func(h HostPlan) bool { return len(h.Steps) == 0 })
		if len(phase.Hosts) > 0 {
			phases = append(phases, phase)
		}
	}
	p.Provider, p.Phases = p.changes(), phases
	return p
}

// detail is how much of a plan is listed.
type detail int

const (
	counted detail = iota // what is only new is counted, and hosts with the same steps are shown together
	grouped               // every step, and hosts with the same steps together
	whole                 // every step of every host
)

// revertsText opens a plan that may undo another operator's change. r may be nil.
func (o Output) revertsText(r *session.Reverted) string {
	if r == nil {
		return ""
	}
	return o.paragraph("", "This plan may revert "+oneLine(r.String())+".") + "\n"
}

func (o Output) planText(p Plan, much detail) string {
	paint := palette(o.Color)
	p = p.withoutUnchanged()
	var b strings.Builder
	b.WriteString(o.revertsText(p.Reverts))
	b.WriteString(o.impactText(p, much))
	first := much == counted && p.Impact != nil && p.Impact.NewCluster
	if len(p.Provider) > 0 && !first {
		b.WriteString(paint.bold("provider") + "\n")
		for _, c := range p.Provider {
			b.WriteString("    " + stepLine(paint, Step{Verb: c.Verb, Kind: c.Kind, Title: c.Name, Why: c.Detail}) + "\n")
		}
		b.WriteString("\n")
	}
	hidden, added, few := false, false, mostAdded // added: the line before was of a phase that only adds
	if p.Summary().Total > onScreen {
		few = 0
	}
	phases, unchecked := p.Phases, ""
	if much == counted {
		phases, unchecked = withoutUnchecked(paint, p.Phases)
	}
	if first {
		b.WriteString(o.firstPlanText(p.Provider, phases))
		phases, added, hidden = nil, true, true
	}
	for _, phase := range phases {
		hidden = hidden || much == counted && clipsChanges(phase)
		if line, ok := addedText(paint, phase, few); ok && much == counted {
			b.WriteString(line)
			added, hidden = true, true
			continue
		}
		if added {
			b.WriteString("\n")
		}
		b.WriteString(phaseText(paint, phase, much) + "\n")
		added = false
	}
	if unchecked != "" {
		b.WriteString(unchecked)
		added, hidden = true, true
	}
	if hidden && len(p.FullCommand) > 0 {
		b.WriteString(paint.faint("  to list every step: "+oneLine(p.FullCommand.String())) + "\n\n")
	} else if added {
		b.WriteString("\n")
	}
	for _, note := range p.Notes {
		b.WriteString(o.problems(paint.yellow("note:")+" ", note))
	}
	if s := p.Summary(); s.Total > 0 {
		b.WriteString(paint.bold("Cluster "+oneLine(p.Cluster)+": ") + s.text() + ".\n")
	} else if len(p.Errors) > 0 {
		b.WriteString(paint.bold("Cluster "+oneLine(p.Cluster)+": ") + "No changes are planned, but there are errors.\n")
	} else if p.changesLater() {
		b.WriteString(paint.bold("Cluster "+oneLine(p.Cluster)+": ") + "The changes follow in the later stages of this command.\n")
	} else {
		b.WriteString(paint.bold("Cluster "+oneLine(p.Cluster)+": ") + "No changes.\n")
	}
	return b.String()
}

func phaseText(paint palette, phase PhasePlan, much detail) string {
	var b strings.Builder
	b.WriteString(paint.bold(oneLine(phase.Name)))
	if phase.Doc != "" {
		b.WriteString(paint.faint(": " + oneLine(phase.Doc)))
	}
	b.WriteString("\n")
	groups := fold(phase.Hosts, func(a, b HostPlan) bool { return much != whole && slices.EqualFunc(a.Steps, b.Steps, sameStep) })
	differences := differenceLines{paint, much, map[string]string{}}
	for _, group := range groups {
		var names []string
		for _, h := range group {
			names = append(names, h.Host)
		}
		count := plural(len(group[0].Steps), "step")
		if len(group) > 1 {
			count += " each"
		}
		fmt.Fprintf(&b, "  %s: %s\n", hostNames(names), count)
		steps := group[0].Steps
		if text, rest := addedSteps(steps); much == counted && len(steps)-len(rest) > mostAdded {
			b.WriteString("    " + paint.green("+") + " " + text + "\n")
			steps = rest
		}
		if much != whole {
			steps = foldNodes(steps)
		}
		for _, s := range steps {
			b.WriteString("    " + stepLine(paint, s) + "\n" + differences.of(s, hostNames(names)))
		}
	}
	return b.String()
}

// mostAdded is how many new things of a host are listed one by one: what changes or goes must stay in view.
const mostAdded = 5

// onScreen is how many steps fit a terminal.
const onScreen = 25

// addedText is a phase on one line that adds more than a few things and changes nothing that is there.
func addedText(paint palette, phase PhasePlan, few int) (string, bool) {
	var all []Step
	var names []string
	for _, h := range phase.Hosts {
		all, names = append(all, h.Steps...), append(names, h.Host)
	}
	text, rest := addedSteps(all)
	if len(rest) > 0 || len(all) <= few {
		return "", false
	}
	where := hostNames(names)
	if len(names) > 3 {
		hosts := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "" }) // the cluster as a whole is none
		where = plural(len(hosts), "host")
	}
	return fmt.Sprintf("%s %s on %s\n", paint.bold(fmt.Sprintf("%-12s", oneLine(phase.Name))), text, where), true
}

// text is the counts in a fixed order: 3 to create, 1 to restart, on 2 hosts.
func (s Summary) text() string {
	order := []Verb{Create, Update, Start, Restart, Delete}
	for _, verb := range slices.Sorted(maps.Keys(s.Verbs)) {
		if !slices.Contains(order, verb) {
			order = append(order, verb)
		}
	}
	var parts []string
	moved := map[Verb]int{Start: -s.reloads, Update: s.reloads}
	for _, verb := range order {
		if n := s.Verbs[verb] + moved[verb]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d to %s", n, verb))
		}
	}
	text := strings.Join(parts, ", ")
	if s.Hosts > 0 {
		text += " on " + plural(s.Hosts, "host")
	}
	return text
}
