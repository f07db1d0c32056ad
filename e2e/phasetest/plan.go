package phasetest

import (
	"testing"

	"clusterctl/components/resource"
	"clusterctl/phases"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
)

func PlanOf(t testing.TB, c *cluster.Model, runbook []engine.Phase, facts resource.Facts) []engine.Planned {
	t.Helper()
	planned, err := engine.Plan(c, runbook, facts)
	if err != nil {
		t.Fatal(err)
	}
	return planned
}

// StepsOf gives a plan's steps in the order in which they are done, hosts of a batch one after
// the other.
func StepsOf(planned []engine.Planned) []plan.Step {
	var out []plan.Step
	for _, b := range BatchesOf(planned) {
		for _, name := range b.Hosts {
			out = append(out, b.Steps[name]...)
		}
	}
	return out
}

func BatchesOf(planned []engine.Planned) []plan.Batch {
	var out []plan.Batch
	for _, p := range planned {
		for _, w := range p.Waves {
			out = append(out, w.Batches...)
		}
	}
	return out
}

// Done is the model after steps.
func Done(facts resource.Facts, steps []plan.Step) resource.Facts {
	next := resource.Facts{}
	for k, v := range facts {
		next[k] = v
	}
	for _, s := range steps {
		next[s.Key] = plan.Modelled(s)
	}
	return next
}

// Installed is the model of a cluster after its first up.
func Installed(t testing.TB, c *cluster.Model) resource.Facts {
	t.Helper()
	return Done(nil, StepsOf(PlanOf(t, c, phases.Up(), nil)))
}

// Frozen is a runbook whose resources were computed once: laws about order do not need them anew.
func Frozen(t testing.TB, c *cluster.Model, runbook []engine.Phase) []engine.Phase {
	t.Helper()
	var out []engine.Phase
	for _, p := range runbook {
		waves, err := p.Waves(c)
		if err != nil {
			t.Fatal(err)
		}
		p.Waves = func(*cluster.Model) ([]engine.Wave, error) { return waves, nil }
		out = append(out, p)
	}
	return out
}

// Restarts returns the wave in which a unit of the first control plane is restarted.
func Restarts(t *testing.T, planned []engine.Planned, unit string) engine.Wave {
	t.Helper()
	for _, p := range planned {
		for _, w := range p.Waves {
			for _, b := range w.Batches {
				for _, s := range b.Steps["cp-1"] {
					if s.Verb == plan.Restart && s.Key == (resource.Key{Host: "cp-1", Kind: resource.KindUnit, Name: unit + ".service"}) {
						return w.Wave
					}
				}
			}
		}
	}
	t.Fatalf("%s is not restarted", unit)
	return engine.Wave{}
}
