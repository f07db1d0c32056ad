package harness

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"clusterctl/e2e/suite/resume"
)

// Scenario is a subtest on a shared cluster. Unless another scenario needs its result, it leaves the cluster as it
// found it: all hosts are healthy, the plan is empty, and its API objects are deleted.
type Scenario struct {
	Name  string
	Needs string // the earlier scenario whose result this one builds on, if any
	Run   func(*testing.T, *Cluster)
}

// With binds a scenario function to its fixture.
func With[Fixture any](fixture Fixture, run func(*testing.T, Fixture, *Cluster)) func(*testing.T, *Cluster) {
	return func(t *testing.T, c *Cluster) { run(t, fixture, c) }
}

// Sample returns every nth scenario for each of the pool's seeds; see [resume.Cases]. No scenario may need another.
func Sample(t *testing.T, n int, scenarios []Scenario) []Scenario {
	t.Helper()
	return resume.Cases(t, n, scenarios, func(s Scenario) string { return s.Name })
}

// Run runs the scenarios in order. If one fails, Run saves the hosts' logs, repairs the cluster and continues.
// It skips only the scenarios that need the failed one. If none needs another, a soak run can stop and resume between them.
func (c *Cluster) Run(t *testing.T, scenarios []Scenario) {
	t.Helper()
	passed := map[string]bool{} // has an entry for each scenario that -run has selected
	var repairTo *checkpoint
	var beyondRepair bool
	run := resume.Run
	if slices.ContainsFunc(scenarios, func(s Scenario) bool { return s.Needs != "" }) {
		run = (*testing.T).Run
	}
	for _, s := range scenarios {
		run(t, s.Name, func(t *testing.T) {
			ok, selected := passed[s.Needs]
			passed[s.Name] = false
			switch {
			case beyondRepair:
				t.Skip("the cluster could not be repaired")
			case s.Needs != "" && !selected:
				t.Fatalf("this scenario needs %s, which must be selected and come first", s.Needs)
			case s.Needs != "" && !ok:
				t.Skipf("this scenario needs %s, which did not pass", s.Needs)
			case repairTo != nil:
				beyondRepair = true // repair ends the subtest if it fails
				c.repair(t, *repairTo)
				beyondRepair, repairTo = false, nil
			}
			before := c.checkpoint(t)
			t.Cleanup(func() {
				passed[s.Name] = !t.Failed() && !t.Skipped()
				if t.Failed() {
					c.collect(t)
					repairTo = &before
				}
			})
			s.Run(t, c)
		})
	}
}

// checkpoint describes a cluster before a scenario.
type checkpoint struct {
	spec    string
	env     []string
	created bool
}

func (c *Cluster) checkpoint(t *testing.T) checkpoint {
	t.Helper()
	spec, err := os.ReadFile(c.Spec)
	if err != nil {
		t.Fatal(err)
	}
	_, err = os.Stat(filepath.Join(c.StateDir(), "admin.kubeconfig"))
	return checkpoint{spec: string(spec), env: slices.Clone(c.Env), created: err == nil}
}

// repair restores the spec and applies it. If that fails, it recreates the cluster.
func (c *Cluster) repair(t *testing.T, to checkpoint) {
	t.Helper()
	t.Log("repairing the cluster after a failed scenario")
	c.Env = to.env
	c.Write(t, to.spec)
	c.disconnect()
	if !to.created || c.CLI(t, "up", c.Spec, "--yes").Code == 0 {
		return
	}
	t.Log("recreating the cluster")
	c.CLI(t, "down", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
}
