package phases_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"clusterctl/components/kubernetes"
	"clusterctl/components/renewal"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/clients/drain"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
)

// nodeSteps gives the steps that a node's pods feel, in order.
func nodeSteps(planned []engine.Planned) []string {
	var out []string
	for _, s := range phasetest.StepsOf(planned) {
		if s.Key.Kind == resource.KindSchedule || s.Key.Name == "kubelet.service" {
			out = append(out, string(s.Verb)+" "+s.Key.Host)
		}
	}
	return out
}

func TestWorkersAreDrainedForANewMinorVersionOneWaveAfterTheOther(t *testing.T) {
	c, facts := phasetest.Upgrading(t, 2, "")
	got := nodeSteps(phasetest.PlanOf(t, c, phases.Up(), facts))
	want := []string{"restart cp-1", "restart cp-2", "restart cp-3", "drain worker-1", "restart worker-1", "uncordon worker-1",
		"drain worker-2", "restart worker-2", "uncordon worker-2"}
	if !slices.Equal(got, want) {
		t.Errorf("steps %v, want %v", got, want)
	}
}

func TestMaxUnavailableWorkersAreDrainedTogether(t *testing.T) {
	c, facts := phasetest.Upgrading(t, 4, "  upgradePolicy: {maxUnavailable: '50%'}\n")
	var got [][]string
	for _, b := range phasetest.BatchesOf(phasetest.PlanOf(t, c, phases.Up(), facts)) {
		if b.Steps[b.Hosts[0]][0].Verb == plan.Drain {
			got = append(got, b.Hosts)
		}
	}
	if want := [][]string{{"worker-1"}, {"worker-2", "worker-3"}, {"worker-4"}}; !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("drained together %v, want %v", got, want)
	}
}

// TestAnOnlyWorkerIsNotDrained: its pods could go nowhere, and they outlive a restarted kubelet.
func TestAnOnlyWorkerIsNotDrained(t *testing.T) {
	c, facts := phasetest.Upgrading(t, 1, "")
	if got := nodeSteps(phasetest.PlanOf(t, c, phases.Up(), facts)); slices.Contains(got, "drain worker-1") {
		t.Errorf("steps %v", got)
	}
}

// TestAWorkerIsNotDrainedWhereNoOtherTakesItsPods: the other one is dead, not Ready or cordoned by a person.
func TestAWorkerIsNotDrainedWhereNoOtherTakesItsPods(t *testing.T) {
	node := func(name string) resource.Key { return resource.Scheduling{Host: name}.Key() }
	for name, change := range map[string]func(*cluster.Snapshot){
		"unreachable": func(o *cluster.Snapshot) {
			o.Errors["worker-2"] = errors.New("no route to host")
			delete(o.Reports, "worker-2")
		},
		"closed": func(o *cluster.Snapshot) { o.Facts[node("worker-2")] = resource.Fact{Exists: true, Digest: "open"} },
		"":       func(*cluster.Snapshot) {},
	} {
		c, facts := phasetest.Upgrading(t, 2, "")
		for _, h := range c.Inventory.Hosts {
			facts[node(h.Name)] = resource.Fact{Exists: true, Digest: "open", Active: true}
		}
		seen := cluster.Snapshot{Facts: facts, Errors: map[string]error{}, Reports: phasetest.ReportsOf(c.Running)}
		change(&seen)
		c = phasetest.Resolve(t, c, seen)
		planned, err := engine.Plan(c.Excluding(slices.Collect(maps.Keys(seen.Errors))...), phases.Up(), c.Facts)
		if err != nil {
			t.Fatal(err)
		}
		drained, stays := slices.Contains(nodeSteps(planned), "drain worker-1"), slices.Equal(cluster.Undrained(c), []string{"worker-1"})
		if drained != (name == "") || stays == drained {
			t.Errorf("the other worker is %q: drained %v, named %v", name, drained, cluster.Undrained(c))
		}
	}
}

// TestAKubeletThatPinsOtherwiseIsDrained, there and back: its pods must not keep what it forgets.
func TestAKubeletThatPinsOtherwiseIsDrained(t *testing.T) {
	const static = "  kubernetes: {kubeletArgs: {cpu-manager-policy: static, reserved-cpus: '0'}}\n"
	for from, to := range map[string]string{"": static, static: ""} {
		secrets := phasetest.NewSecrets(t)
		before := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 1, 2, from), secrets)
		c := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 1, 2, to), secrets)
		c.Running, c.Hosts = phasetest.Runs(before), map[string]cluster.HostStatus{}
		for _, h := range c.Inventory.Hosts {
			c.Hosts[h.Name] = cluster.HostStatus{Pinning: kubernetes.Pinning(kubernetes.KubeletArgs(before.Node(h)))}
		}
		got := nodeSteps(phasetest.PlanOf(t, c, phases.Up(), phasetest.Installed(t, before)))
		want := []string{"restart cp-1", "drain worker-1", "restart worker-1", "uncordon worker-1", "drain worker-2", "restart worker-2", "uncordon worker-2"}
		if !slices.Equal(got, want) {
			t.Errorf("steps %v, want %v", got, want)
		}
	}
}

func TestAChangedArgumentDrainsNobody(t *testing.T) {
	secrets := phasetest.NewSecrets(t)
	before := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 3, 2, ""), secrets)
	c := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.NewVersion, 3, 2, "  kubernetes: {kubeletArgs: {max-pods: '50'}}\n"), secrets)
	c.Running = phasetest.Runs(before)
	for _, s := range nodeSteps(phasetest.PlanOf(t, c, phases.Up(), phasetest.Installed(t, before))) {
		if !strings.HasPrefix(s, "restart ") {
			t.Errorf("step %s", s)
		}
	}
}

// TestANodeThatAnEarlierRunDrainedIsOpened: the run was killed behind the restart.
func TestANodeThatAnEarlierRunDrainedIsOpened(t *testing.T) {
	c, facts := phasetest.Upgrading(t, 2, "")
	c.Running = phasetest.Runs(c)
	facts = phasetest.Done(facts, phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Up(), facts)))
	cordoned := resource.Scheduling{Host: "worker-1", Drained: true}
	facts[cordoned.Key()] = resource.Fact{Exists: true, Digest: cordoned.Digest()}
	if got := nodeSteps(phasetest.PlanOf(t, c, phases.Up(), facts)); !slices.Equal(got, []string{"uncordon worker-1"}) {
		t.Errorf("steps %v", got)
	}
}

// TestAnUpgradeThatIsKilledAnywhereEndsWithTheNewVersionAndOpenNodes cuts the upgrade after every
// step and runs it again with what then runs.
func TestAnUpgradeThatIsKilledAnywhereEndsWithTheNewVersionAndOpenNodes(t *testing.T) {
	c, facts := phasetest.Upgrading(t, 2, "")
	runbook := phasetest.Frozen(t, c, phases.Up())
	all := phasetest.StepsOf(phasetest.PlanOf(t, c, runbook, facts))
	for i := range all {
		crashed := phasetest.Done(facts, all[:i])
		again := *c
		again.Running = cluster.Versions{}
		for host, units := range c.Running {
			again.Running[host] = map[string]string{}
			for unit, version := range units {
				again.Running[host][unit] = version
			}
		}
		for _, s := range all[:i] {
			if s.Verb == plan.Restart {
				again.Running[s.Key.Host][strings.TrimSuffix(s.Key.Name, ".service")] = versionOf(c, s)
			}
		}
		end := phasetest.Done(crashed, phasetest.StepsOf(phasetest.PlanOf(t, &again, runbook, crashed)))
		for _, h := range c.Inventory.Hosts {
			if got := end[resource.Scheduling{Host: h.Name}.Key()].Digest; got != "open" {
				t.Errorf("killed before step %d: node %s ends %q", i+1, h.Name, got)
			}
		}
		if left := phasetest.StepsOf(phasetest.PlanOf(t, &again, runbook, end)); len(left) > 0 {
			t.Errorf("killed before step %d: %d steps left after the second run", i+1, len(left))
		}
	}
}

// versionOf is what a unit runs once its step is done.
func versionOf(c *cluster.Model, s plan.Step) string {
	if s.Key.Name == "etcd.service" {
		return c.Release.Of("etcd").Version("etcd")
	}
	return c.Release.Of(strings.TrimSuffix(s.Key.Name, ".service")).Kubernetes
}

// TestAStuckNodeIsLeftOutWhereThePolicySaysSo and the others continue; the run ends with what it left.
func TestAStuckNodeIsLeftOutWhereThePolicySaysSo(t *testing.T) {
	s := phasetest.NewStage(t)
	s.Env.Cluster.Spec.Spec.UpgradePolicy.StuckBudget = "skip"
	stuck := &drain.StuckError{Node: "worker-1", Pods: []drain.Pod{{Namespace: "default", Name: "web", Why: "budget"}}}
	if !s.Env.SkipHost("worker-1", fmt.Errorf("worker-1: %w", stuck)) {
		t.Fatal("the host was not skipped")
	}
	if s.Env.SkipHost("worker-2", errors.New("no route to host")) {
		t.Fatal("a host that failed for another reason was skipped")
	}
	err := s.Run(t.Context(), phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{phasetest.Phase("x", s.Gate("worker-1"), phasetest.Workers...)}, phasetest.Running("x", phasetest.Workers...)))
	if err == nil || !strings.Contains(err.Error(), "worker-1 was skipped: worker-1: pod default/web: budget") {
		t.Errorf("error %v", err)
	}
	if len(s.Fakes["worker-1"].Paths()) != 0 || !slices.Contains(s.Log, "gate worker-2") {
		t.Errorf("log %v", s.Log)
	}
}

// TestAPlanIsCutBehindAPhaseOrAHost, though all hosts get something together at its end, such as certificates in store.
func TestAPlanIsCutBehindAPhaseOrAHost(t *testing.T) {
	c, facts := phasetest.Upgrading(t, 2, "")
	for _, h := range c.Inventory.Hosts {
		delete(facts, resource.Key{Host: h.Name, Kind: resource.KindFile, Name: renewal.StorePath})
	}
	planned := phasetest.PlanOf(t, c, phases.Up(), facts)
	for name, want := range map[string]string{
		"etcd":     "restart cp-3 etcd.service", // the phase
		"cp-2":     "restart cp-2 kube-proxy.service",
		"worker-1": "uncordon worker-1 worker-1",
	} {
		cut, ok := engine.Until(c, planned, name)
		steps := phasetest.StepsOf(cut)
		if !ok || len(steps) == 0 {
			t.Errorf("%s: no steps, known %v", name, ok)
			continue
		}
		last := steps[len(steps)-1]
		if got := string(last.Verb) + " " + last.Key.Host + " " + last.Key.Name; got != want {
			t.Errorf("behind %s the last step is %s, want %s", name, got, want)
		}
		if rest := phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Up(), phasetest.Done(facts, steps))); len(rest)+len(steps) < len(phasetest.StepsOf(planned)) {
			t.Errorf("behind %s: %d steps done and %d left of %d", name, len(steps), len(rest), len(phasetest.StepsOf(planned)))
		}
	}
	if _, ok := engine.Until(c, planned, "worker-9"); ok {
		t.Error("a name that is neither a phase nor a host is taken")
	}
}

func TestStagesSayWhatIsInterruptedInWhichOrder(t *testing.T) {
	c, facts := phasetest.Upgrading(t, 2, "")
	c.Etcd.Leader = "cp-1"
	var got []string
	for _, s := range engine.Stages(phasetest.PlanOf(t, c, phases.Up(), facts)) {
		got = append(got, fmt.Sprintf("%s %v %v %v", s.Phase, s.Units, s.Batches, s.Drains))
	}
	want := []string{
		"etcd [etcd] [[cp-2] [cp-3] [cp-1]] false", "apiserver [kube-apiserver] [[cp-1] [cp-2] [cp-3]] false",
		"controllers [kube-controller-manager kube-scheduler] [[cp-1] [cp-2] [cp-3]] false",
		"nodes [kubelet kube-proxy] [[cp-1] [cp-2] [cp-3]] false", "nodes [kubelet kube-proxy] [[worker-1] [worker-2]] true",
	}
	if !slices.Equal(got, want) {
		t.Errorf("stages\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
