package engine

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/phases/access"
	"clusterctl/phases/cluster"
	"clusterctl/phases/drain"
	"clusterctl/phases/kube"
	"clusterctl/provision/event"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestDrainThatMayFailWarnsAndContinues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "alone"}, Spec: corev1.PodSpec{NodeName: "cp"}}
		inadmissible := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "host-network", OwnerReferences: []metav1.OwnerReference{{Kind: "ReplicaSet", Controller: new(true)}}},
			Spec: corev1.PodSpec{NodeName: "cp", HostNetwork: true}}
		model := &cluster.Model{Desired: cluster.Desired{Spec: &spec.Cluster{}}, Hosts: map[string]cluster.HostStatus{"cp": {NodeReady: true}}}
		model.Spec.Spec.Kubernetes.PodSecurity = "baseline"
		api := fake.NewClientset(pod)
		e := &Env{Clients: &access.Clients{Cluster: model, Kube: &kube.Client{Interface: api}}}
		var warning string
		r := Rollout{Env: e, Events: event.Func(func(e event.Event) {
			if e.Kind == event.Warning {
				warning = e.Err.Error()
			}
		})}
		d := Disruption{Host: inventory.Host{Name: "cp"}, Drain: &drain.Options{Timeout: time.Minute}}
		if r.Disrupt(t.Context(), d) == nil {
			t.Error("a blocked drain passes")
		}
		if err := api.Tracker().Add(inadmissible); err != nil {
			t.Fatal(err)
		}
		d.DrainMayFail = true
		err := r.Disrupt(t.Context(), d)
		if err != nil || !strings.Contains(warning, "pod shop/alone") || !strings.HasSuffix(warning, "to stop the rollout in this case, set spec.upgradePolicy.stuckBudget: stop") {
			t.Errorf("warning %q, error %v", warning, err)
		}
		for _, a := range api.Actions() {
			if a.GetSubresource() == "eviction" {
				t.Errorf("the drain evicts a pod that cannot be recreated: %v", a)
			}
		}
	})
}
