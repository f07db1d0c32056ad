// Package advice turns all findings about a cluster into one ordered list of steps. It does no I/O.
package advice

import (
	"regexp"
	"slices"
	"strings"

	"clusterctl/phases/finding"
	"clusterctl/phases/pending"
	"clusterctl/provision/remedy"
)

// Step is one action of a repair.
type Step struct {
	Action       remedy.Text `json:"action"`
	Command      remedy.Text `json:"command,omitempty"` // empty for a manual step
	Hosts        []string    `json:"hosts,omitempty"`
	EditsSpec    bool        `json:"editsSpec,omitempty"`
	DiscardsData bool        `json:"discardsData,omitempty"`
	Fallback     bool        `json:"fallback,omitempty"` // needed only if the previous step fails

	rank int
}

// Outage describes an etcd cluster without a quorum.
type Outage struct {
	Unreachable []string    // members
	Startable   bool        // a majority is reachable and has its data
	Restore     remedy.Text // the command for the newest data
}

// Input is what the steps are computed from.
type Input struct {
	Spec       string            // its path
	Findings   []finding.Finding // that need an action, causes first
	Unfinished []pending.Operation
	Outage     *Outage // nil if etcd has a quorum, or if expired certificates are the cause
}

type repair struct {
	pattern  *regexp.Regexp
	command  pending.Command
	discards bool
}

func command(pattern string) *regexp.Regexp { return regexp.MustCompile("^clusterctl " + pattern) }

// repairs lists the commands that change a cluster. Each one may need those before it.
var repairs = []repair{
	{command(`certs recover `), pending.RecoverCerts, false},
	{command(`etcd restore `), pending.Restore, true},
	{command(`ssh .* (alarm disarm|systemctl restart )`), "", false},
	{command(`etcd defrag `), pending.Defragment, false},
	{command(`adopt `), pending.Adopt, false},
	{command(`kubectl .* -- (delete|patch|rollout|uncordon) `), "", false},
	{command(`replace `), pending.Replace, true},
	{command(`(certs (revoke|rotate)|state recover) `), pending.Revoke, false},
	{command(`(up|upgrade) `), pending.Up, false},
	{command(`reboot `), pending.Reboot, false},
	{command(`ssh .* systemctl start `), "", false},
}

// Ranks of the steps that precede all repairs.
const (
	rankManual        = -2 // A failed host check blocks every run.
	rankSecondCluster = -1
)

var specEdit = regexp.MustCompile(`^remove [^;]* from the spec$|^keep this host in the spec`)

// Steps returns what to do, in order. Findings that only suggest an inspection get a step if nothing else is left.
func Steps(in Input) []Step {
	if i := slices.IndexFunc(in.Findings, func(f finding.Finding) bool { return f.Check == finding.StaleState }); i >= 0 {
		return []Step{{Action: in.Findings[i].Remedy, EditsSpec: true}}
	}
	if restore, interrupted := pending.Find(in.Unfinished, pending.InterruptedRestore); interrupted {
		return []Step{{Action: "finish the interrupted restore", Command: restore.Resume, DiscardsData: true}}
	}
	var steps, inspections []Step
	for _, f := range in.Findings {
		found := in.stepsOf(f)
		manual := Step{Action: f.Remedy, Hosts: strings.Fields(f.Host), EditsSpec: specEdit.MatchString(string(f.Remedy)), rank: rankManual}
		switch {
		case f.Remedy == "" || in.Outage != nil && (len(found) > 0 || slices.Contains(in.Outage.Unreachable, f.Host)):
		case len(found) > 0:
			steps = merge(steps, found...)
		case f.Check == finding.Status || f.Host == "":
			inspections = merge(inspections, manual)
		default:
			steps = merge(steps, manual)
		}
	}
	if in.Outage != nil {
		return append(steps, in.Outage.steps(in.Spec)...)
	}
	if len(steps) == 0 {
		return inspections
	}
	slices.SortStableFunc(steps, func(a, b Step) int { return a.rank - b.rank })
	return steps
}

// stepsOf returns the first repair that a finding suggests, after the steps that it depends on.
func (in Input) stepsOf(f finding.Finding) (out []Step) {
	var action []string
	for _, c := range remedy.Clauses(remedy.FillSpec(string(f.Remedy), in.Spec)) {
		rank := slices.IndexFunc(repairs, func(r repair) bool { return r.pattern.MatchString(c.Command) })
		switch {
		case specEdit.MatchString(c.Text):
			out = append(out, Step{Action: remedy.Text(c.Text), Hosts: strings.Fields(f.Host), EditsSpec: true, rank: rankManual})
		case c.Command == "":
			action = append(action, c.Text)
		case rank >= 0 && !strings.HasSuffix(c.Command, "--verify-only"):
			for _, o := range in.Unfinished {
				if pending.RuleFor(o.Kind, repairs[rank].command) == pending.Refuse {
					out = append(out, Step{Action: remedy.Textf("%s, which blocks a later step", o.Message), Command: o.Resume, rank: rank})
				}
			}
			s := Step{Action: remedy.Text(strings.Join(append(action, strings.TrimSuffix(c.Text, ":")), "; ")), Command: remedy.Text(c.Command),
				Hosts: strings.Fields(f.Host), DiscardsData: repairs[rank].discards, rank: rank}
			if _, ok := pending.Find(in.Unfinished, pending.PausedUpgrade); ok && repairs[rank].command == pending.Up && !strings.Contains(string(s.Action), "paused") {
				s.Action = remedy.Textf("%s, which also continues the paused upgrade", s.Action)
			}
			if f.Check == finding.SecondCluster {
				s.rank = rankSecondCluster
			}
			return append(out, s)
		}
	}
	return nil
}

var mergeable = regexp.MustCompile(` --(force|allow-remove \S+)`)

// merge adds steps to a list. Commands that differ only in the flags above become one command with all of them.
func merge(list []Step, steps ...Step) []Step {
	base := func(s Step) string { return mergeable.ReplaceAllString(string(s.Command), "") }
	for _, s := range steps {
		i := slices.IndexFunc(list, func(o Step) bool { return base(o) == base(s) && (s.Command != "" || o.Action == s.Action) })
		if i < 0 {
			list = append(list, s)
			continue
		}
		known := &list[i]
		for _, flag := range mergeable.FindAllString(string(s.Command), -1) {
			if !strings.Contains(string(known.Command)+" ", flag+" ") {
				known.Action, known.Command = s.Action, known.Command+remedy.Text(flag)
			}
		}
		known.Hosts, known.rank = slices.Compact(slices.Sorted(slices.Values(append(known.Hosts, s.Hosts...)))), min(known.rank, s.rank)
	}
	return list
}

// steps regains the quorum. No other repair can run before that.
func (o Outage) steps(spec string) (out []Step) {
	if o.Startable {
		out = append(out, Step{Action: "start the stopped etcd members", Command: remedy.Textf("clusterctl up %s", spec)})
	}
	if len(o.Unreachable) > 0 {
		out = slices.Insert(out, 0, Step{Hosts: o.Unreachable, EditsSpec: true,
			Action: "start these hosts, which may end the outage; if they are permanently lost, remove them from the spec or delete their machines"})
	}
	return append(out, Step{Action: "if etcd still has no quorum, restore the newest data", Command: o.Restore, DiscardsData: true, Fallback: o.Startable})
}
