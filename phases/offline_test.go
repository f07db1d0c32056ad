package phases_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/components/flannel"
	"clusterctl/components/resource"
	"clusterctl/phases"
	"clusterctl/phases/access"
	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/phases/health"
	"clusterctl/phases/plan"
	"clusterctl/phases/survey"
)

// A run may be cut off after a kubelet's first start and before its stamp. The next one restarts the
// kubelet, and must not wait for a node that cannot be Ready before the pod network has its configuration.
func TestRestartBeforeThePodNetworkIsThereWaitsForNoReadyNode(t *testing.T) {
	c := clusterOf(t, sshSpec("v1.37.3", 1, 1, ""), newSecrets(t))
	conflist := resource.Key{Host: "worker-1", Kind: resource.KindFile, Name: flannel.ConflistPath}
	reports := reportsOf(cluster.Versions{"worker-1": {"kubelet": "v1.37.3"}})
	worker, _ := c.Inventory.Get("worker-1")
	for _, there := range []bool{false, true} {
		c = resolve(t, c, cluster.Snapshot{Reports: reports, Facts: resource.Facts{conflist: {Exists: there}}})
		waves := 0
		for _, p := range planOf(t, c, phases.Up(), nil) {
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
	secrets := newSecrets(t)
	facts := installed(t, clusterOf(t, sshSpec("v1.37.3", 1, 1, ""), secrets))
	changed := sshSpec("v1.37.3", 1, 1, "  network: {kubeProxy: iptables}\n") // concerns both
	for _, runs := range []bool{false, true} {
		c := clusterOf(t, changed, secrets)
		have := resource.Facts{}
		if runs {
			c.Running, have = cluster.Versions{"worker-1": {"flanneld": "v0.28.11"}}, facts
		}
		var units []string
		for _, p := range planOf(t, c, phases.Up(), have) {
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
	s := newStage(t) // whose hosts do operations and have no answer to the probe
	seen, err := survey.Collect(t.Context(), s.env.Clients, survey.Options{Parallel: 5,
		Wants: func(c *cluster.Model) ([]resource.Resource, error) { return engine.Wants(c, phases.Up()) }})
	if err != nil || len(seen.Errors) < len(every) {
		t.Fatalf("errors %v, %v", seen.Errors, err)
	}
	steps, c := 0, resolve(t, s.env.Cluster, seen)
	for _, step := range stepsOf(planOf(t, c, phases.Up(), c.Facts)) {
		if step.Key.Host != "" && step.Verb != plan.Check {
			t.Errorf("%s %s: %s", step.Verb, step.Key, step.Why)
		}
		steps++
	}
	if steps == 0 {
		t.Error("nothing is planned")
	}
}
