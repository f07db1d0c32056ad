package engine_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	ktest "k8s.io/client-go/testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/disruption"
	"clusterctl/phases/model/cluster"
)

// taintedPool is an API with the Ready nodes w1 to w3. It logs evictions and changes of nodes.
type taintedPool struct {
	*fake.Clientset
	log       []string
	protected string // the pod whose budget allows no eviction
}

func newTaintedPool(t *testing.T) *taintedPool {
	api, pods := &taintedPool{Clientset: fake.NewClientset()}, corev1.SchemeGroupVersion.WithResource("pods")
	pod := func(name, kind, node string, tolerations ...corev1.Toleration) runtime.Object {
		return &corev1.Pod{Spec: corev1.PodSpec{NodeName: node, Tolerations: tolerations}, ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name,
			OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: kind, Name: name, Controller: new(true)}}}}
	}
	objects := []runtime.Object{pod("web", "ReplicaSet", "w1"), pod("operator", "ReplicaSet", "w1", corev1.Toleration{Operator: corev1.TolerationOpExists}), pod("agent", "DaemonSet", "w2")}
	for i := range 3 {
		objects = append(objects, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprint("w", i+1)},
			Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}})
	}
	for _, o := range objects {
		if err := api.Tracker().Add(o); err != nil {
			t.Fatal(err)
		}
	}
	api.PrependReactor("create", "pods", func(a ktest.Action) (bool, runtime.Object, error) {
		e := a.(ktest.CreateAction).GetObject().(*policyv1.Eviction)
		switch {
		case e.Name == api.protected:
			err := apierrors.NewTooManyRequests("no", 0)
			err.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: policyv1.DisruptionBudgetCause, Message: "its budget forbids it"}}
			return true, nil, err
		case len(e.DeleteOptions.DryRun) > 0:
			api.log = append(api.log, "may evict "+e.Name)
			return true, nil, nil
		}
		api.log = append(api.log, "evict "+e.Name)
		return true, nil, api.Tracker().Delete(pods, e.Namespace, e.Name)
	})
	api.PrependReactor("update", "nodes", func(a ktest.Action) (bool, runtime.Object, error) {
		n := a.(ktest.UpdateAction).GetObject().(*corev1.Node)
		api.log = append(api.log, fmt.Sprintf("%s cordoned=%v taints=%d", n.Name, n.Spec.Unschedulable, len(n.Spec.Taints)))
		if n.Name == "w2" && len(n.Spec.Taints) > 0 {
			_ = api.Tracker().Delete(pods, "shop", "agent") // The second update finds it deleted.
		}
		return false, nil, nil
	})
	return api
}

func (api *taintedPool) taint(t *testing.T, s *phasetest.Stage) error {
	s.Env.Kube = &kube.Client{Interface: api}
	s.Env.Guard = &disruption.Guard{API: func() *kube.Client { return s.Env.Kube }, Spec: s.Env.Cluster.Spec, Events: s}
	wave, facts := engine.Wave{}, resource.Facts{}
	for i := range 3 {
		n := resource.Node{Host: fmt.Sprint("w", i+1), Taints: []corev1.Taint{{Key: "dedicated", Effect: corev1.TaintEffectNoExecute}}}
		wave.Resources, facts[n.Key()] = append(wave.Resources, n), resource.Fact{Exists: true}
	}
	phase := engine.Phase{Name: "nodes", Waves: func(*cluster.Model) ([]engine.Wave, error) { return []engine.Wave{wave}, nil }}
	return s.Run(t.Context(), phasetest.PlanOf(t, s.Env.Cluster, []engine.Phase{phase}, facts))
}

func TestTaintsRollOutNodeByNode(t *testing.T) {
	s := phasetest.NewStage(t)
	synctest.Test(t, func(t *testing.T) {
		api := newTaintedPool(t)
		err := api.taint(t, s)
		want := []string{
			"w3 cordoned=false taints=1",
			"w1 cordoned=true taints=0", "evict web", "w1 cordoned=true taints=1", "w1 cordoned=false taints=1",
			"w2 cordoned=true taints=0", "may evict agent", "w2 cordoned=true taints=1", "w2 cordoned=false taints=1",
		}
		if err != nil || !slices.Equal(api.log, want) || len(s.Done()) != 3 {
			t.Errorf("changes %q, want %q; steps %q, error %v", api.log, want, s.Done(), err)
		}
	})
}

func TestTaintsRespectBudgetsAndResume(t *testing.T) {
	s := phasetest.NewStage(t)
	for pod, node := range map[string]string{"web": "w1", "agent": "w2"} {
		synctest.Test(t, func(t *testing.T) {
			api := newTaintedPool(t)
			api.protected = pod
			err := api.taint(t, s)
			if err == nil || !strings.Contains(err.Error(), "pod shop/"+pod+": its budget forbids it") || api.log[len(api.log)-1] != node+" cordoned=true taints=0" {
				t.Errorf("changes %q, error %v", api.log, err)
			}
			api.protected = ""
			if err := api.taint(t, s); err != nil || !slices.Contains(api.log, node+" cordoned=false taints=1") {
				t.Errorf("second run: changes %q, error %v", api.log, err)
			}
		})
	}
}

func TestTaintsOfServingNodesFollowTheNetworkOfNewNodes(t *testing.T) {
	c, facts := phasetest.Upgrading(t, 2, "")
	open := resource.Scheduling{Host: "worker-1"}
	facts[open.Key()] = resource.Fact{Exists: true, Active: true, Digest: open.Digest()}
	c.Facts = facts
	var order []string
	for s := range engine.Each(phasetest.PlanOf(t, c, phases.Up(), nil)) {
		if s.Key.Kind == resource.KindNode && strings.HasPrefix(s.Key.Name, "worker") {
			order = append(order, s.Key.Name)
		} else if s.Key.Host == "worker-2" && s.Key.Name == c.Network().ConfigPath {
			order = append(order, "network")
		}
	}
	if want := []string{"worker-2", "network", "worker-1"}; !slices.Equal(order, want) {
		t.Errorf("order %q, want %q", order, want)
	}
}
