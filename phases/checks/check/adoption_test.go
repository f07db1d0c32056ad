package check

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/phasetest"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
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

// requireOnly expects one finding with the text, or none if the text is empty.
func requireOnly(t *testing.T, found []finding.Finding, text string) {
	t.Helper()
	if text == "" && len(found) > 0 || text != "" && (len(found) != 1 || !strings.Contains(found[0].Text(), text)) {
		t.Errorf("got %v, want %q", found, text)
	}
}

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

func TestAdoptionNeedsAHealthyCluster(t *testing.T) {
	for want, change := range map[string]func(*Input){
		"": func(*Input) {},
		"unhealthy: connection refused; repair the cluster, then run the same command again": func(in *Input) { in.Observed.APIError = errors.New("connection refused") },
		"cp-1 has no healthy voting etcd member":                                             func(in *Input) { in.Cluster.Etcd.Members[0].Alive = false },
		"is not a control-plane node": func(in *Input) {
			in.Cluster.Etcd.Members = append(in.Cluster.Etcd.Members, etcdapi.Entry{Name: "old", Voter: true})
		},
		"node worker-1 is not Ready": func(in *Input) {
			in.Observed.Nodes = &corev1.NodeList{Items: []corev1.Node{{ObjectMeta: metav1.ObjectMeta{Name: "worker-1"}}}}
		},
	} {
		in := adoptedCluster(t)
		change(&in)
		requireOnly(t, adoptionHealth(t.Context(), in), want)
	}
}
