package engine

import (
	"slices"
	"strings"

	"clusterctl/components/resource"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
)

// Stage is the restarts of one phase: which units, and which hosts together.
type Stage struct {
	Phase   string     `json:"phase"`
	Units   []string   `json:"units"`
	Batches [][]string `json:"batches"` // hosts, one batch after the other
	Drains  bool       `json:"drained"` // the nodes of a batch are drained first
}

// Stages is what a plan interrupts, in order.
func Stages(planned []Planned) []Stage {
	var out []Stage
	for _, p := range planned {
		for _, w := range p.Waves {
			s := Stage{Phase: p.Phase.Name}
			drained := Stage{Phase: p.Phase.Name, Drains: true}
			for _, b := range w.Batches {
				if b.Interrupts() {
					into(&s, &drained, b)
				}
			}
			for _, stage := range []Stage{s, drained} {
				if len(stage.Batches) > 0 {
					out = append(out, stage)
				}
			}
		}
	}
	return out
}

func into(plain, drained *Stage, b plan.Batch) {
	s := plain
	for _, name := range b.Hosts {
		for _, step := range b.Steps[name] {
			if step.Verb == plan.Drain {
				s = drained
			}
		}
	}
	for _, name := range b.Hosts {
		for _, step := range b.Steps[name] {
			if unit := strings.TrimSuffix(step.Key.Name, ".service"); step.Verb == plan.Restart && !slices.Contains(s.Units, unit) {
				s.Units = append(s.Units, unit)
			}
		}
	}
	if len(s.Units) == 0 && slices.ContainsFunc(b.Steps[b.Hosts[0]], func(step plan.Step) bool { return step.Guarded }) {
		s.Units = []string{"host settings"}
	}
	s.Batches = append(s.Batches, b.Hosts)
}

// Until cuts a plan behind a phase, or behind the last batch that restarts something on a host or has its pods come and go; where
// none does, behind its last steps. False when there is neither phase nor host of the name.
func Until(c *cluster.Model, planned []Planned, name string) ([]Planned, bool) {
	if i := slices.IndexFunc(planned, func(p Planned) bool { return p.Phase.Name == name }); i >= 0 {
		return planned[:i+1], true
	}
	if _, ok := c.Inventory.Get(name); !ok {
		return planned, false
	}
	felt := func(s plan.Step) bool { return s.Interrupts() || s.Key.Kind == resource.KindSchedule }
	if cut := behind(planned, name, felt); cut != nil {
		return cut, true
	}
	return behind(planned, name, func(plan.Step) bool { return true }), true
}

// behind returns a plan up to its last batch with such a step on a host; nil where there is none.
func behind(planned []Planned, host string, such func(plan.Step) bool) []Planned {
	for i, last := range slices.Backward(planned) {
		for j, w := range slices.Backward(last.Waves) {
			for k, b := range slices.Backward(w.Batches) {
				if !slices.ContainsFunc(b.Steps[host], such) {
					continue
				}
				w.Batches = w.Batches[:k+1]
				last.Waves = append(slices.Clone(last.Waves[:j]), w)
				last.Phase.Gates = nil // they are of all hosts, and some are not done
				return append(slices.Clone(planned[:i]), last)
			}
		}
	}
	return nil
}
