package check

import (
	"strings"
	"testing"

	"clusterctl/components/release"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/spec"
)

func TestOnlyOlderClustersAreAdvisedToReserve(t *testing.T) {
	c := &cluster.Model{Desired: cluster.Desired{Spec: &spec.Cluster{}, Format: release.Format{Kept: release.Reservations}}}
	in := Input{Env: &engine.Env{Clients: &access.Clients{Cluster: c}}}
	if got := reservations(t.Context(), in); len(got) != 1 || !strings.Contains(got[0].Remedy.String(), "if the nodes can spare that much CPU and memory") {
		t.Errorf("older cluster: %v", got)
	}
	c.Spec.Spec.Kubernetes.KubeletArgs = map[string]string{"kube-reserved": "cpu=300m,memory=1Gi"}
	if got := reservations(t.Context(), in); got != nil {
		t.Errorf("after the remedy: %v", got)
	}
	c.Spec = &spec.Cluster{}
	c.Spec.Spec.ControlPlane.KubeletConfig = map[string]any{"kubeReserved": map[string]string{"memory": "1Gi"}}
	if got := reservations(t.Context(), in); got != nil {
		t.Errorf("with kubeletConfig: %v", got)
	}
	c.Spec, c.Format = &spec.Cluster{}, release.NewFormat()
	if got := reservations(t.Context(), in); got != nil {
		t.Errorf("new cluster: %v", got)
	}
}
