package phases_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/components/flannel"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/model/survey"
)

// A run may be cut off after a kubelet's first start and before its stamp. The next one restarts the
// kubelet, and must not wait for a node that cannot be Ready before the pod network has its configuration.
func TestRestartBeforeThePodNetworkIsThereWaitsForNoReadyNode(t *testing.T) {
	c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 1, ""), phasetest.NewSecrets(t))
	conflist := resource.Key{Host: "worker-1", Kind: resource.KindFile, Name: flannel.ConflistPath}
	reports := phasetest.ReportsOf(cluster.Versions{"worker-1": {"kubelet": "v1.37.4"}})
	worker, _ := c.Inventory.Get("worker-1")
	for _, there := range []bool{false, true} {
		c = phasetest.Resolve(t, c, cluster.Snapshot{Reports: reports, Facts: resource.Facts{conflist: {Exists: there}}})
		waves := 0
		for _, p := range phasetest.PlanOf(t, c, phases.Up(), nil) {
			for _, w := range p.Waves {
				if w.Wave.Restarted == nil || p.Phase.Name != "runtime" && p.Phase.Name != "nodes" {
					continue
				}
				waves++
				got := slices.ContainsFunc(w.Wave.Restarted(&engine.Env{Clients: &access.Clients{Cluster: c}}, worker), func(gate health.Condition) bool { return gate.Name == "node Ready" })
				if got != there {
					t.Errorf("phase %s, configuration there %v: waits %v", p.Phase.Name, there, got)
				}
			}
		}
		if waves != 1 {
			t.Errorf("%d waves restart what nodes need, want 1", waves)
		}
	}
}

// A flanneld that runs is restarted behind the kubelet, since its restart waits for the node that a kubelet
// registers. The first one is begun before, and waits beside.
func TestFlannelIsRestartedBehindTheKubeletAndBegunBeforeIt(t *testing.T) {
	secrets := phasetest.NewSecrets(t)
	facts := phasetest.Installed(t, phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 1, ""), secrets))
	changed := phasetest.SSHSpec("v1.37.4", 1, 1, "  network: {kubeProxy: iptables}\n") // concerns both
	for _, runs := range []bool{false, true} {
		c := phasetest.ClusterOf(t, changed, secrets)
		have := resource.Facts{}
		if runs {
			c.Running, have = cluster.Versions{"worker-1": {"flanneld": "v0.28.11"}}, facts
		}
		var units []string
		for _, p := range phasetest.PlanOf(t, c, phases.Up(), have) {
			for _, w := range p.Waves {
				for _, b := range w.Batches {
					for _, s := range b.Steps["worker-1"] {
						if s.Key.Name == "flanneld.service" || s.Key.Name == "kubelet.service" {
							units = append(units, string(s.Verb)+" "+s.Key.Name)
						}
					}
				}
			}
		}
		want := map[bool]string{false: "start flanneld.service, start kubelet.service", true: "restart kubelet.service, restart flanneld.service"}[runs]
		if got := strings.Join(units, ", "); got != want {
			t.Errorf("running %v: %s, want %s", runs, got, want)
		}
	}
}

// TestAHostThatDoesNotAnswerIsNotTakenForAnEmptyOne: what nobody could look at is unknown.
func TestAHostThatDoesNotAnswerIsNotTakenForAnEmptyOne(t *testing.T) {
	s := phasetest.NewStage(t) // whose hosts do operations and have no answer to the probe
	seen, err := survey.Collect(t.Context(), s.Env.Clients, survey.Options{Parallel: 5,
		Wants: func(c *cluster.Model) ([]resource.Resource, error) { return engine.Wants(c, phases.Up()) }})
	if err != nil || len(seen.Errors) < len(phasetest.Every) {
		t.Fatalf("errors %v, %v", seen.Errors, err)
	}
	steps, c := 0, phasetest.Resolve(t, s.Env.Cluster, seen)
	for _, step := range phasetest.StepsOf(phasetest.PlanOf(t, c, phases.Up(), c.Facts)) {
		if step.Key.Host != "" && step.Verb != plan.Check {
			t.Errorf("%s %s: %s", step.Verb, step.Key, step.Why)
		}
		steps++
	}
	if steps == 0 {
		t.Error("nothing is planned")
	}
}
