package phases_test

import (
	"slices"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
)

func TestCNIMigrationRemovesFlannelsCredentials(t *testing.T) {
	ours := []string{"/etc/systemd/system/flanneld.service", "/etc/kubernetes/flannel.conf", "/etc/kubernetes/pki/flannel-client.pem"}
	for name, c := range map[string]struct {
		unit           resource.Fact
		recorded, want []string
	}{
		"flannel is disabled":         {resource.Gone(), ours, ours},
		"flannel runs":                {resource.Fact{Exists: true, Active: true}, ours, nil},
		"another tool installed them": {resource.Gone(), nil, nil},
	} {
		facts := resource.Facts{resource.NoUnit{Host: "worker-1", Name: "flanneld.service"}.Key(): c.unit}
		for _, path := range ours {
			facts[resource.NoFile{Host: "worker-1", Path: path}.Key()] = resource.Present("")
		}
		model := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 1, "  network: {cni: cilium}\n"), phasetest.NewSecrets(t))
		model = phasetest.Resolve(t, model, cluster.Snapshot{Facts: facts, Reports: map[string]observe.Report{"worker-1": {Recorded: c.recorded}}})
		var got []string
		for _, r := range model.Remnants {
			got = append(got, r.Key().Name)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got removals %v, want %v", name, got, c.want)
		}
	}
}
