package check

import (
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/e2e/phasetest"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// adoptedCluster is the input of "up" on a converted cluster with one control-plane host and one worker.
func adoptedCluster(t *testing.T) Input {
	t.Helper()
	c := phasetest.ClusterOf(t, phasetest.SSHSpec(phasetest.OldVersion, 1, 1, ""), phasetest.NewSecrets(t))
	c.Before.Hosts = slices.Clone(c.Inventory.Hosts)
	c.Adoption = &state.Adoption{Stage: state.Converted, Expires: time.Now().Add(time.Hour), Settings: cluster.AdoptionSettings(c.Spec)}
	c.Etcd.Members = etcdapi.Members{{Name: "cp-1", Voter: true, Alive: true, PeerURL: cluster.PeerURL(c.Inventory.Hosts[0])}}
	return Input{Env: &engine.Env{Clients: &access.Clients{Cluster: c}}, Operation: Up}
}

// adoptionStep is the input of a run on a cluster in which only cp-1 has files.
func adoptionStep(t *testing.T, step cluster.AdoptionStep, files map[string]string, objects ...runtime.Object) Input {
	t.Helper()
	in := adoptedCluster(t)
	c := in.Cluster
	c.AdoptionStep, c.Running = step, cluster.Versions{"cp-1": {"kubelet": phasetest.OldVersion}}
	c.Hosts = map[string]cluster.HostStatus{"cp-1": {Condition: cluster.Healthy}, "worker-1": {Condition: cluster.Healthy}}
	hosts := map[string]host.Host{"cp-1": phasetest.HostWithFiles(t, "cp-1", files), "worker-1": phasetest.HostWithFiles(t, "worker-1", nil)}
	in.Hosts = host.NewPool(c.Inventory, func(h inventory.Host) host.Host { return hosts[h.Name] })
	in.Kube = &kube.Client{Interface: fake.NewClientset(objects...)}
	in.Observed.Reports = map[string]observe.Report{"cp-1": {Host: "cp-1"}}
	return in
}

// requireResults expects one finding for each text, which starts with its severity.
func requireResults(t *testing.T, check Func, in Input, want ...string) {
	t.Helper()
	found, err := check(t.Context(), in)
	if err != nil || len(found) != len(want) {
		t.Fatalf("got %v, error %v, want %q", found, err, want)
	}
	for i, f := range found {
		if severity, text, _ := strings.Cut(want[i], ": "); string(f.Severity) != severity || !strings.Contains(f.Text(), text) {
			t.Errorf("got %s: %s, want %s", f.Severity, f.Text(), want[i])
		}
	}
}

// requireOnly expects one finding with the text, or none if the text is empty.
func requireOnly(t *testing.T, found []finding.Finding, text string) {
	t.Helper()
	if text == "" && len(found) > 0 || text != "" && (len(found) != 1 || !strings.Contains(found[0].Text(), text)) {
		t.Errorf("got %v, want %q", found, text)
	}
}
