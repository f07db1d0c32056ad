// Package advice finds the causes among the findings about a cluster, and turns their repairs into one ordered list of
// steps. It does no I/O, and reads no message.
package advice

import (
	"slices"
	"strings"

	"clusterctl/phases/model/command"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Step is one action of a repair.
type Step struct {
	Action       remedy.Steps `json:"action"`
	Command      string       `json:"command,omitempty"` // empty for a manual step
	Args         []string     `json:"args,omitempty"`    // the words of the command
	Hosts        []string     `json:"hosts,omitempty"`
	EditsSpec    bool         `json:"editsSpec,omitempty"`
	DiscardsData bool         `json:"discardsData,omitempty"`
	Fallback     bool         `json:"fallback,omitempty"` // needed only if the previous step fails
}

// Outage describes an etcd cluster without a quorum.
type Outage struct {
	Down      []string // the members whose machines answer neither this machine nor the other hosts
	Startable bool     // a majority is reachable and has its data
	// Restore is the command for the newest data. It is empty without evidence that data or machines are lost.
	Restore remedy.Command
}

// UnfinishedRun is the code of the warning about an interrupted command, which comes first and has a step.
const UnfinishedRun = "unfinished-run"

// UnknownCause introduces the advice for a problem that nothing explains.
var UnknownCause = remedy.Do("the cause is unknown")

// reviewChanges follows the inspections of a problem that nothing explains.
var reviewChanges = remedy.Do("check whether one of the listed changes explains the failure")

// confirmLoss precedes a step that discards data, if no other step does.
var confirmLoss = remedy.Do("confirm that the data is lost or damaged, and not on a disk that is only detached or unmounted")

// Input is what a diagnosis is computed from.
type Input struct {
	Spec          string // its path
	SpecApplied   bool   // the spec has not changed since the last run
	Findings      []finding.Finding
	Unfinished    []pending.Operation
	Outage        *Outage                    // nil if etcd has a quorum, if that is unknown, or if expired certificates are the cause
	ControlPlanes map[string]bool            // and etcd hosts
	Addresses     map[string][]string        // by host
	Namespaces    map[string][]string        // by host, those of its pods
	Drifted       map[string][]finding.Scope // by host, the parts in which drift was observed
}

// step is a repair, or a part of one, while the list is built.
type step struct {
	remedy.Repair
	rank            remedy.Kind
	hosts           []string
	edits, fallback bool
}

// mostFallbacks is the number of hosts with one cause that each get a fallback. More of them probably share another cause.
const mostFallbacks = 2

// Steps returns what to do about the causes, in order. Findings that only suggest an inspection get a step if no other
// step can end a failure.
func Steps(in Input, d Diagnosis) []Step {
	if i := slices.IndexFunc(d.Findings, func(f finding.Finding) bool { return f.Check == finding.StaleState }); i >= 0 {
		return []Step{{Action: d.Findings[i].Remedy, EditsSpec: true}}
	}
	if restore, interrupted := pending.Find(in.Unfinished, pending.InterruptedRestore); interrupted {
		return render([]step{{Repair: *restore.Repair(remedy.Do("finish the interrupted restore"))}})
	}
	var steps, inspections, differences, afterOutage []step
	repairsFailure := in.Outage != nil
	for n, c := range d.Causes {
		first := d.Findings[c.Findings[0]]
		d.Causes[n].HasStep = first.Repair != nil && (first.Blocks() || first.Code == UnfinishedRun) || in.Outage != nil && first.Layer == finding.Etcd
		for _, i := range c.Findings {
			f := d.Findings[i]
			manual := step{Repair: remedy.Repair{Action: first.Remedy}, hosts: strings.Fields(f.Host)}
			listed := len(steps)
			runs := f.Repair != nil && len(f.Repair.Command) > 0
			switch {
			case f.Check == finding.Changes:
				manual.Action = reviewChanges
				differences = merge(differences, manual)
			case len(f.Remedy) == 0, !f.Blocks() && f.Code != UnfinishedRun:
			case in.Outage != nil && runs && f.Repair.Kind == remedy.RecoverState && f.Host != "":
				// This host may have the newest data, which a restore can use only with a matching state.
				return render(append(in.stepsOf(f), step{Repair: remedy.Repair{Action: remedy.Do("run doctor again for the steps that regain the quorum")}}))
			case in.Outage != nil && runs && f.Repair.Kind == remedy.RecoverState:
				afterOutage = merge(afterOutage, in.stepsOf(f)...)
			case in.Outage != nil && (runs || f.Layer == finding.Etcd || slices.Contains(in.Outage.Down, f.Host)):
			case runs && len(f.Repair.TryFirst) > 0 && len(c.Findings) > mostFallbacks:
				manual.Action = f.Repair.TryFirst
				steps = merge(steps, manual)
			case f.Repair != nil:
				steps = merge(steps, in.stepsOf(f)...)
			case f.Check == finding.Status || f.Host == "" || f.Symptom:
				if f.Symptom {
					manual.Action = remedy.Join(UnknownCause, manual.Action)
				}
				inspections = merge(inspections, manual)
			default:
				steps = merge(steps, manual)
			}
			repairsFailure = repairsFailure || len(steps) > listed && (f.Layer != finding.Config || len(c.Effects) > 0)
		}
	}
	slices.SortStableFunc(steps, func(a, b step) int { return int(a.rank - b.rank) })
	if in.Outage != nil {
		steps = slices.Concat(steps, in.Outage.steps(in.Spec), afterOutage)
	}
	if len(steps) == 0 || !repairsFailure {
		steps = slices.Concat(inspections, differences[:min(len(differences), len(inspections))], steps)
	}
	if len(steps) > 0 && steps[0].DiscardsData() {
		steps = slices.Insert(steps, 0, step{Repair: remedy.Repair{Action: confirmLoss}, hosts: steps[0].hosts})
	}
	return render(steps)
}

// stepsOf returns the repair of a finding, after the steps that it depends on.
func (in Input) stepsOf(f finding.Finding) (out []step) {
	r, hosts := *f.Repair, strings.Fields(f.Host)
	if len(r.TryFirst) > 0 {
		out = append(out, step{Repair: remedy.Repair{Action: r.TryFirst}, hosts: hosts})
	}
	if len(r.SpecEdit) > 0 {
		out = append(out, step{Repair: remedy.Repair{Action: r.SpecEdit}, hosts: hosts, edits: true})
	}
	if len(r.Action) == 0 {
		return out
	}
	for _, o := range in.Unfinished {
		switch rule := pending.RuleFor(o.Kind, command.OfRepair(r.Kind)); {
		case rule == pending.Refuse:
			finish := *o.Repair(remedy.Do("%s, which blocks a later step", o.Message))
			if o.Kind == pending.PausedUpgrade && spec.IsSkippable(f.Check) {
				finish.Flags = append(finish.Flags, remedy.Command{"--skip-check", f.Check})
			}
			out = append(out, step{Repair: finish, rank: r.Kind})
		case o.Kind == pending.PausedUpgrade && command.OfRepair(r.Kind) == command.Up && !slices.Equal(r.Line(), o.Resume):
			r.Action = remedy.Do("%s, which also continues the paused upgrade", r.Action)
		}
	}
	return append(out, step{Repair: r, rank: r.Kind, hosts: hosts, fallback: len(r.TryFirst) > 0})
}

// sameCommand reports whether two commands have the same words, with --flag=value or --flag value.
func sameCommand(a, b remedy.Command) bool {
	separate := func(c remedy.Command) string { return strings.ReplaceAll(strings.Join(c, "\x00"), "=", "\x00") }
	return separate(a) == separate(b)
}

// merge adds steps to a list. Equal commands become one with the flags of all.
func merge(list []step, steps ...step) []step {
	for _, s := range steps {
		i := slices.IndexFunc(list, func(o step) bool {
			return sameCommand(o.Command, s.Command) && (len(s.Command) > 0 || o.Action.Equal(s.Action))
		})
		if i < 0 {
			list = append(list, s)
			continue
		}
		known := &list[i]
		if known.Kind == remedy.Apply && len(known.Flags) == 0 && !known.Action.Equal(s.Action) && known.Command[1] == "up" {
			known.Action = remedy.Do("apply the spec")
		}
		for _, flag := range s.Flags {
			if !slices.ContainsFunc(known.Flags, func(have remedy.Command) bool { return slices.Equal(have, flag) }) {
				known.Action, known.Flags = s.Action, append(slices.Clip(known.Flags), flag)
			}
		}
		known.hosts = slices.Compact(slices.Sorted(slices.Values(slices.Concat(known.hosts, s.hosts))))
		known.rank, known.fallback = min(known.rank, s.rank), known.fallback && s.fallback
	}
	return list
}

func render(steps []step) (out []Step) {
	for _, s := range steps {
		out = append(out, Step{Action: s.Action, Command: s.Line().String(), Args: s.Line(), Hosts: s.hosts, EditsSpec: s.edits, DiscardsData: s.DiscardsData(), Fallback: s.fallback})
	}
	return out
}

// steps regains the quorum. No other repair can run before that.
func (o Outage) steps(spec string) (out []step) {
	if len(o.Down) > 0 {
		out = append(out, step{hosts: o.Down, edits: true, Repair: remedy.Repair{
			Action: remedy.Do("start these hosts, which may end the outage").Then("if they are permanently lost, remove them from the spec or delete their machines")}})
	}
	if o.Startable {
		out = append(out, step{Repair: *remedy.Up(remedy.Do("start the stopped etcd members"), spec)})
	}
	if len(o.Restore) > 0 {
		out = append(out, step{Repair: *remedy.Run(remedy.Restore, remedy.Do("if etcd still has no quorum, restore the newest data"), o.Restore), fallback: o.Startable})
	}
	return out
}
