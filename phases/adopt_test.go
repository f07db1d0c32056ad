package phases_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/phases"
	"clusterctl/phases/cluster"
	"clusterctl/phases/phasetest"
	"clusterctl/phases/state"
)

func TestAdoptionReplacesOneControlPlaneComponentAtATime(t *testing.T) {
	c := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.OldVersion, 3, 1, "  network: {cni: none}\n"), phasetest.NewSecrets(t))
	c.Adoption, c.AdoptionStep = &state.Adoption{Stage: state.Converting}, cluster.Convert
	facts := resource.Facts{}
	for _, r := range cluster.KubeadmUnits(c) {
		facts[r.Key()] = resource.Fact{Exists: true, Active: true, Digest: resource.StaticPod}
		if r.Key().Name == "kubelet.service" {
			facts[r.Key()] = resource.Fact{Exists: true, Active: true, Digest: resource.OtherProgram}
		}
	}
	c = phasetest.Resolve(t, c, cluster.Snapshot{Facts: facts})

	var order []string
	for _, batch := range phasetest.BatchesOf(phasetest.PlanOf(t, c, phases.Adopt(), facts)) {
		for _, host := range batch.Hosts {
			for _, s := range batch.Steps[host] {
				name := strings.TrimSuffix(s.Key.Name, ".service")
				switch {
				case s.Key.Kind == resource.KindNoPods || s.Key.Kind == resource.KindUnit && name == "containerd":
					t.Errorf("%s: the adoption would disrupt pods with %s", host, s.Key.Name)
				case s.Key.Kind != resource.KindUnit:
				case (name == "etcd" || name == "kube-apiserver") && len(batch.Hosts) > 1:
					t.Errorf("%s restarts on %v at once", name, batch.Hosts)
				case slices.Contains([]string{"kubelet", "kube-proxy", "kube-apiserver", "etcd"}, name):
					order = append(order, name)
				}
			}
		}
	}
	if want := []string{"kubelet", "kube-proxy", "kube-apiserver", "etcd"}; len(order) != 14 || !slices.Equal(slices.Compact(slices.Clone(order)), want) {
		t.Errorf("components start in the order %v", order)
	}
}
