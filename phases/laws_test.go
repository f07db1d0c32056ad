package phases_test

import (
	"encoding/base64"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"clusterctl/components/network"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/pki"
	"clusterctl/provision/spec"
)

// examples gives the cluster of every example.
func examples(t *testing.T) map[string]*cluster.Model {
	t.Helper()
	paths, err := filepath.Glob("../examples/*.yaml")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no examples: %v", err)
	}
	out := map[string]*cluster.Model{}
	for _, path := range paths {
		if strings.HasSuffix(path, "-production.yaml") { // Their many hosts add time, but no kind of step.
			continue
		}
		s, err := spec.Load(path)
		if err != nil {
			t.Fatal(err)
		}
		out[filepath.Base(path)] = phasetest.ValueOf(t, s, phasetest.HostsOf(t, s), phasetest.NewSecrets(t))
	}
	return out
}

// text is a plan as a person would compare it.
func text(planned []engine.Planned) string {
	var b strings.Builder
	for _, p := range planned {
		fmt.Fprintf(&b, "%s\n", p.Phase.Name)
		for _, w := range p.Waves {
			for _, batch := range w.Batches {
				fmt.Fprintf(&b, "  %v\n", batch.Hosts)
				for _, name := range batch.Hosts {
					for _, s := range batch.Steps[name] {
						fmt.Fprintf(&b, "    %s %s %s: %s; %s\n", s.Key, s.Verb, s.Want.Title(), s.Why, s.Want.Digest())
					}
				}
			}
		}
	}
	return b.String()
}

func TestSameInputGivesTheSamePlan(t *testing.T) {
	for name, c := range examples(t) {
		one, two := text(phasetest.PlanOf(t, c, phases.Up(), nil)), text(phasetest.PlanOf(t, c, phases.Up(), nil))
		if one != two {
			t.Errorf("%s: two plans of the same input differ", name)
		}
	}
}

func TestWholePlanLeavesNothingToDo(t *testing.T) {
	for name, c := range examples(t) {
		if left := phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Up(), phasetest.Installed(t, c))); len(left) != 0 {
			t.Errorf("%s: %d steps left, the first: %s", name, len(left), left[0].Key)
		}
	}
}

func TestPlanDoesNotChangeTheFacts(t *testing.T) {
	c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 1, ""), phasetest.NewSecrets(t))
	facts := phasetest.Installed(t, c)
	before := maps.Clone(facts)
	delete(facts, resource.Key{Host: "cp-1", Kind: resource.KindUnit, Name: "etcd.service"})
	delete(before, resource.Key{Host: "cp-1", Kind: resource.KindUnit, Name: "etcd.service"})
	if len(phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Up(), facts))) == 0 || !maps.Equal(facts, before) {
		t.Error("the plan changed the facts that it was given")
	}
}

// TestCrashAfterAnyStepEndsInTheSamePlace cuts every plan after every step, and within the start
// and restart of units, and runs again.
func TestCrashAfterAnyStepEndsInTheSamePlace(t *testing.T) {
	for name, c := range examples(t) {
		crashEverywhere(t, name+" from nothing", c, nil)
	}
	secrets := phasetest.NewSecrets(t)
	old := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.36.8", 3, 2, ""), secrets)
	facts := phasetest.Installed(t, old)
	crashEverywhere(t, "upgrade", phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 2, ""), secrets), facts)
	changed := "  kubernetes: {apiServerArgs: {event-ttl: 2h}, kubeletArgs: {max-pods: '50'}}\n  network: {kubeProxy: iptables}\n"
	crashEverywhere(t, "change", phasetest.ClusterOf(t, phasetest.SSHSpec("v1.36.8", 3, 2, changed), secrets), facts)
}

func crashEverywhere(t *testing.T, name string, c *cluster.Model, have resource.Facts) {
	t.Helper()
	runbook := phasetest.Frozen(t, c, phases.Up())
	all := phasetest.StepsOf(phasetest.PlanOf(t, c, runbook, have))
	if len(all) == 0 {
		t.Fatalf("%s: nothing to do", name)
	}
	final := phasetest.Done(have, all)
	for i, s := range all {
		crashed := phasetest.Done(have, all[:i])
		check := func(where string) {
			again := phasetest.StepsOf(phasetest.PlanOf(t, c, runbook, crashed))
			if got := phasetest.Done(crashed, again); !maps.Equal(got, final) {
				t.Errorf("%s: a crash %s step %d of %d (%s %s) ends elsewhere", name, where, i+1, len(all), s.Verb, s.Key)
			}
		}
		check("before")
		if s.Key.Kind == resource.KindUnit {
			// The unit runs with its new inputs, but nobody could stamp it.
			half := crashed[s.Key]
			half.Exists, half.Active, half.Enabled = true, true, true
			if s.Verb == plan.Start {
				half.Digest = ""
			}
			crashed[s.Key] = half
			check("within")
		}
	}
}

// TestCrashBetweenWriteAndRestartKeepsTheRestart is the case that hooks on change get wrong.
func TestCrashBetweenWriteAndRestartKeepsTheRestart(t *testing.T) {
	secrets := phasetest.NewSecrets(t)
	facts := phasetest.Installed(t, phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 0, ""), secrets))
	c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 0, "  kubernetes: {podSecurity: restricted}\n"), secrets)
	steps := phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Up(), facts))
	if len(steps) != 2 || steps[0].Key.Kind != resource.KindFile || steps[1].Verb != plan.Restart {
		t.Fatalf("want a file and a restart, got %v", describe(steps))
	}
	again := phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Up(), phasetest.Done(facts, steps[:1])))
	if len(again) != 1 || again[0].Verb != plan.Restart || again[0].Key.Name != "kube-apiserver.service" {
		t.Errorf("after the crash the plan is %v, want the restart alone", describe(again))
	}
}

func describe(steps []plan.Step) []string {
	var out []string
	for _, s := range steps {
		out = append(out, string(s.Verb)+" "+s.Key.String())
	}
	return out
}

func TestNoPlanShowsASecret(t *testing.T) {
	for name, c := range examples(t) {
		shown := text(phasetest.PlanOf(t, c, phases.Up(), nil))
		var secrets [][]byte
		for _, a := range pki.Authorities() {
			secrets = append(secrets, c.Secrets.Signer(a).KeyPEM.Reveal())
		}
		secrets = append(secrets, c.Secrets.ServiceAccount().KeyPEM.Reveal(), c.Secrets.Encryption()[0].Key.Reveal())
		for _, r := range network.Certificates(c.Spec, c.Inventory) {
			if l, ok := c.Secrets.Leaf(r.Host, r.Name); ok {
				secrets = append(secrets, l.KeyPEM.Reveal())
			}
		}
		for _, s := range secrets {
			for line := range strings.Lines(string(s)) {
				// A raw key may hold a newline: pieces of it that are short prove nothing.
				if line = strings.TrimSpace(line); len(line) >= 16 && !strings.HasPrefix(line, "---") && strings.Contains(shown, line) {
					t.Errorf("%s: the plan shows a secret", name)
				}
			}
			if strings.Contains(shown, base64.StdEncoding.EncodeToString(s)) {
				t.Errorf("%s: the plan shows a secret in base64", name)
			}
		}
	}
}

func TestResourceKeysAreUniqueInAPlan(t *testing.T) {
	for name, c := range examples(t) {
		digests := map[resource.Key]string{} // Several waves may name a resource, but they must agree on it.
		for _, p := range phasetest.PlanOf(t, c, phases.Up(), nil) {
			for _, w := range p.Waves {
				for _, r := range w.Wave.Resources {
					if earlier, seen := digests[r.Key()]; seen && earlier != r.Digest() {
						t.Errorf("%s: phase %s has a conflicting %s", name, p.Phase.Name, r.Key())
					}
					digests[r.Key()] = r.Digest()
				}
			}
		}
		done := map[resource.Key]bool{}
		for _, s := range phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Up(), nil)) {
			if done[s.Key] {
				t.Errorf("%s: %s is done twice", name, s.Key)
			}
			done[s.Key] = true
		}
	}
}

// TestUnitsStartOnlyAfterTheirInputsAreThere: a unit never starts on a host that lacks one
// of the host's files of the same or an earlier phase.
func TestUnitsStartOnlyAfterTheirInputsAreThere(t *testing.T) {
	for name, c := range examples(t) {
		there := map[string]map[string]bool{}
		for _, s := range phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Up(), nil)) {
			host := s.Key.Host
			if there[host] == nil {
				there[host] = map[string]bool{}
			}
			if u, ok := s.Want.(resource.Unit); ok {
				for _, in := range u.Inputs {
					if !there[host][in] {
						t.Errorf("%s: %s starts before one of its inputs is on the host", name, s.Key)
					}
				}
			}
			there[host][s.Want.Digest()] = true
			if f, ok := s.Want.(resource.File); ok {
				there[host][f.Needs] = true
			}
		}
	}
}

// TestAPhaseAloneWritesWhatItsUnitsRead: a unit is stamped with what it read, so a phase that is walked by itself
// must bring all of it. Everything differs here that a spec and a renewal can change.
func TestAPhaseAloneWritesWhatItsUnitsRead(t *testing.T) {
	facts := phasetest.Installed(t, phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.OldVersion, 3, 2, "  kubernetes: {encryption: none}\n"), phasetest.NewSecrets(t)))
	next := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 3, 2, "  kubernetes: {encryption: secretbox}\n  network: {kubeProxy: iptables}\n"), phasetest.NewSecrets(t))
	restarts := 0
	for _, alone := range phases.Up() {
		steps := phasetest.StepsOf(phasetest.PlanOf(t, next, []engine.Phase{alone}, facts))
		after := phasetest.Done(facts, steps)
		there := map[string]map[string]bool{}
		for k, f := range after {
			if there[k.Host] == nil {
				there[k.Host] = map[string]bool{}
			}
			there[k.Host][f.Digest] = true
		}
		for _, s := range steps {
			if f, ok := s.Want.(resource.File); ok {
				there[s.Key.Host][f.Needs] = true
			}
		}
		for _, s := range steps {
			u, ok := s.Want.(resource.Unit)
			if !ok {
				continue
			}
			restarts++
			if i := slices.IndexFunc(u.Inputs, func(in string) bool { return !there[s.Key.Host][in] }); i >= 0 {
				t.Errorf("phase %s stamps %s with an input that is not on the host", alone.Name, s.Key)
			}
		}
	}
	if restarts < len(phasetest.Every) {
		t.Errorf("only %d restarts: the test sees nothing", restarts)
	}
}
