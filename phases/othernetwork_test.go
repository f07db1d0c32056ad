package phases_test

import (
	"slices"
	"testing"

	"clusterctl/components/flannel"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
)

func TestCNIConfigPrecedesTheKubeletOnlyBesideAnotherNetwork(t *testing.T) {
	c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 2, ""), phasetest.NewSecrets(t))
	reports := phasetest.ReportsOf(cluster.Versions{"worker-1": {}, "worker-2": {}})
	withPodman := reports["worker-1"]
	withPodman.CNIConfigs = []observe.CNIConfig{{Path: "/etc/cni/net.d/87-podman-bridge.conflist"}}
	reports["worker-1"] = withPodman
	order := map[string][]string{}
	for _, p := range phasetest.PlanOf(t, phasetest.Resolve(t, c, cluster.Snapshot{Reports: reports}), phases.Up(), nil) {
		for _, w := range p.Waves {
			for _, b := range w.Batches {
				for host, steps := range b.Steps {
					for _, s := range steps {
						if s.Key.Name == flannel.ConflistPath || s.Key.Name == "kubelet.service" {
							order[host] = append(order[host], s.Key.Name)
						}
					}
				}
			}
		}
	}
	for host, want := range map[string][]string{
		"worker-1": {flannel.ConflistPath, "kubelet.service"},
		"worker-2": {"kubelet.service", flannel.ConflistPath},
	} {
		if !slices.Equal(order[host], want) {
			t.Errorf("%s: got %v, want %v", host, order[host], want)
		}
	}
}
