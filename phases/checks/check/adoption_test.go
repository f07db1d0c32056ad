package check

import (
	"testing"

	"clusterctl/e2e/phasetest"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/spec"
)

func TestOpenAdoptionRefusesWhatPreventsARollback(t *testing.T) {
	at := func(stage state.AdoptionStage, step cluster.AdoptionStep) func(*Input) {
		return func(in *Input) { in.Cluster.Adoption.Stage, in.Cluster.AdoptionStep = stage, step }
	}
	withoutWorker := func(step cluster.AdoptionStep) func(*Input) {
		return func(in *Input) {
			in.Cluster.Inventory.Hosts, in.Cluster.AdoptionStep = in.Cluster.Inventory.Hosts[:1], step
		}
	}
	for name, tc := range map[string]struct {
		change func(*Input)
		want   string
	}{
		"up":                             {at(state.Converted, 0), ""},
		"resume":                         {at(state.Converting, cluster.Convert), ""},
		"removal":                        {withoutWorker(0), "hosts cannot be added, removed, replaced"},
		"rollback without a dead worker": {withoutWorker(cluster.RollBack), ""},
		"upgrade": {func(in *Input) { in.Cluster.Spec.Spec.Kubernetes.Version = phasetest.NewVersion },
			"spec.kubernetes.version cannot change from v1.36.8 to v1.37.4 while the adoption is open; revert the change until the adoption is closed; "},
	} {
		t.Run(name, func(t *testing.T) {
			in := adoptedCluster(t)
			tc.change(&in)
			requireOnly(t, openAdoption(t.Context(), in), tc.want)
		})
	}
}

func TestSpecFilesThatNewHostsLackAreNamed(t *testing.T) {
	for step, lack := range map[cluster.AdoptionStep]string{cluster.Convert: "new hosts will not have", 0: "this host does not have"} {
		in := adoptionStep(t, step, map[string]string{"/etc/provider.yaml": "ca: /etc/site.crt", "/etc/site.crt": "x", "/etc/managed": "x"})
		in.Cluster.Spec.Spec.Kubernetes.KubeletArgs = map[string]string{"provider": "/etc/provider.yaml", "other": "/etc/managed", "kubelet-cgroups": "/system.slice"}
		in.Cluster.Spec.Spec.Host.Files = []spec.HostFile{{Path: "/etc/managed"}}
		requireResults(t, specFiles, in, "warning: --provider of kubelet refers to /etc/provider.yaml, /etc/site.crt, which "+lack+
			"; install the files with spec.host.files or spec.host.packages, or copy them to each host before you add it")
	}
}
