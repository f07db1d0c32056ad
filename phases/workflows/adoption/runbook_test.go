package adoption

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/spec"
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
	for _, batch := range phasetest.BatchesOf(phasetest.PlanOf(t, c, Runbook(), facts)) {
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

func TestFinalizeRestartsEachComponentBeforeItDeletesFiles(t *testing.T) {
	c := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.OldVersion, 3, 0, "  network: {cni: none}\n"), phasetest.NewSecrets(t))
	facts := resource.Facts{}
	for s := range engine.Each(phasetest.PlanOf(t, c, phases.Up(), nil)) {
		plan.Model(facts, s)
	}
	c.Adoption, c.AdoptionStep = &state.Adoption{Stage: state.Converted}, cluster.Finalize
	restarts, files := 0, map[string]string{}
	for _, batch := range phasetest.BatchesOf(phasetest.PlanOf(t, c, FinalizeRunbook(), facts)) {
		for host, steps := range batch.Steps {
			for _, s := range steps {
				if s.Key.Kind == resource.KindRetired {
					files[host] = s.Want.Digest()
				} else if s.Verb == plan.Restart && files[host] == string(resource.Hidden) && spec.IsClusterUnit(s.Key.Name) && len(batch.Hosts) == 1 {
					restarts++
				}
			}
		}
	}
	if restarts != 3*7 || files["cp-1"] != string(resource.Deleted) {
		t.Errorf("%d restarts without the files, which are then %v", restarts, files)
	}
}

func TestOwnershipKeepsAForeignTimerWithoutAutomaticBackups(t *testing.T) {
	timer := resource.NoUnit{Host: "cp-1", Name: "etcd-backup.timer"}.Key()
	for file, stopped := range map[string]bool{"/etc/systemd/system/etcd-backup.timer": true, "/etc/crictl.yaml": false} {
		c := phasetest.Resolve(t, phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.OldVersion, 1, 0, ""), phasetest.NewSecrets(t)), cluster.Snapshot{
			Facts: resource.Facts{timer: {Exists: true, Active: true}}, Reports: map[string]observe.Report{"cp-1": {Recorded: []string{file, "/usr/local/bin/kubelet"}}},
		})
		if got := c.Facts[timer] != resource.Gone(); got != stopped {
			t.Errorf("with %s in the record, the timer is stopped: %t", file, got)
		}
	}
}
