package gate

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/utils/ptr"

	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/spec"
)

// TestClusterDNSIsThereWhenItsPodsAre. A Deployment that may lack one pod calls itself available without any.
func TestClusterDNSIsThereWhenItsPodsAre(t *testing.T) {
	pod := func(node string, phase corev1.PodPhase, ready corev1.ConditionStatus) corev1.Pod {
		return corev1.Pod{Spec: corev1.PodSpec{NodeName: node}, Status: corev1.PodStatus{Phase: phase,
			Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready, Reason: "x"}}}}
	}
	good := func(node string) corev1.Pod { return pod(node, corev1.PodRunning, corev1.ConditionTrue) }
	ending := good("a")
	ending.DeletionTimestamp = ptr.To(metav1.Now())
	for name, c := range map[string]struct {
		want int32
		pods []corev1.Pod
		good bool
	}{
		"all":                       {2, []corev1.Pod{good("a"), good("b")}, true},
		"none":                      {1, nil, false},
		"one fails":                 {2, []corev1.Pod{good("a"), pod("b", corev1.PodRunning, corev1.ConditionFalse)}, false},
		"one waits for a node":      {2, []corev1.Pod{good("a"), pod("", corev1.PodPending, corev1.ConditionFalse)}, false},
		"one ends":                  {2, []corev1.Pod{ending, good("b")}, false},
		"node is not ready":         {2, []corev1.Pod{good("a"), good("sick")}, false},
		"host that is gone without": {2, []corev1.Pod{good("a"), good("dead")}, true},
		"no other than that":        {1, []corev1.Pod{good("dead")}, false},
	} {
		w := workload{seen: true, want: c.want, newest: c.want}
		nodes := map[string]bool{"a": true, "b": true}
		err := w.rolledOut(c.pods, nodes, func(node string) bool { return node == "dead" })
		if (err == nil) != c.good {
			t.Errorf("%s: %v", name, err)
		}
	}
	err := workload{seen: true, want: 1, newest: 1}.rolledOut([]corev1.Pod{good("sick")}, nil, func(string) bool { return false })
	if err == nil || !strings.Contains(err.Error(), "its node is not ready") {
		t.Errorf("a ready pod on a node that is not ready: %v", err)
	}
}

// TestPodsCountOnHostsThatStayAsTheyAre, and not on those that cannot be reached: an upgrade may be of control planes alone.
func TestPodsCountOnHostsThatStayAsTheyAre(t *testing.T) {
	labels, meta := map[string]string{"k8s-app": "kube-dns"}, metav1.ObjectMeta{Namespace: "kube-system", Name: "coredns"}
	pod := &corev1.Pod{ObjectMeta: meta, Spec: corev1.PodSpec{NodeName: "worker-1"}, Status: corev1.PodStatus{Phase: corev1.PodRunning,
		Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}}}
	pod.Labels = labels
	e := &engine.Env{Clients: &access.Clients{Cluster: new(cluster.Model).Excluding("worker-1"), Kube: &kube.Client{Interface: fake.NewClientset(pod,
		&appsv1.Deployment{ObjectMeta: meta, Spec: appsv1.DeploymentSpec{Selector: &metav1.LabelSelector{MatchLabels: labels}},
			Status: appsv1.DeploymentStatus{Replicas: 1, UpdatedReplicas: 1}},
		&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "worker-1"}, Status: corev1.NodeStatus{
			Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}},
	)}}}
	if err := available(t.Context(), e, deployment, meta.Namespace, meta.Name); err == nil {
		t.Error("a pod counts whose host cannot be reached")
	}
	e.Cluster.Hosts["worker-1"] = cluster.HostStatus{Scope: cluster.Excluded, Condition: cluster.NoSSH}
	if err := available(t.Context(), e, deployment, meta.Namespace, meta.Name); err != nil {
		t.Errorf("a ready pod on a host that runs without SSH: %v", err)
	}
	e.Cluster.Hosts["worker-1"] = cluster.HostStatus{Scope: cluster.Untouched}
	if err := available(t.Context(), e, deployment, meta.Namespace, meta.Name); err != nil {
		t.Error(err)
	}
}

// TestPodsThatPodSecurityRefusesAreNotWaitedFor: the API's own words come within seconds, with the command that helps. A refusal
// from before counts no more, since it may be what somebody has mended.
func TestPodsThatPodSecurityRefusesAreNotWaitedFor(t *testing.T) {
	const says = `pods "speaker-" is forbidden: violates PodSecurity "baseline:latest": host namespaces (hostNetwork=true)`
	const helps = "; fix the listed violations, or allow privileged pods in the namespace: clusterctl kubectl dev.yaml -- label --overwrite namespace metallb pod-security.kubernetes.io/enforce=privileged"
	meta := func(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: "metallb", Name: name} }
	selector := &metav1.LabelSelector{MatchLabels: map[string]string{"app": "metallb"}}
	for _, c := range []struct {
		read reader
		of   corev1.ObjectReference
	}{
		{daemonSet, corev1.ObjectReference{Kind: "DaemonSet", Name: "speaker"}},
		{deployment, corev1.ObjectReference{Kind: "ReplicaSet", Name: "speaker-7d9c5"}},
	} {
		refused := &corev1.Event{ObjectMeta: meta("refused"), InvolvedObject: c.of, Reason: "FailedCreate", Message: "Error creating: " + says, LastTimestamp: metav1.Unix(100, 0)}
		api := fake.NewClientset(refused, &appsv1.DaemonSet{ObjectMeta: meta("speaker"), Spec: appsv1.DaemonSetSpec{Selector: selector}},
			&appsv1.Deployment{ObjectMeta: meta("speaker"), Spec: appsv1.DeploymentSpec{Selector: selector}})
		e := &engine.Env{Clients: &access.Clients{Cluster: &cluster.Model{Desired: cluster.Desired{Spec: &spec.Cluster{Path: "dev.yaml"}}}}}
		e.Kube = &kube.Client{Interface: api}
		gate := workloadGate(e, "metallb", c.read, "metallb", "speaker")
		if err := gate.GiveUp(t.Context()); err != nil {
			t.Errorf("%s: a refusal from before counts: %v", c.of.Kind, err)
		}
		refused.LastTimestamp = metav1.Unix(105, 0)
		if _, err := api.CoreV1().Events("metallb").Update(t.Context(), refused, metav1.UpdateOptions{}); err != nil {
			t.Fatal(err)
		}
		if err := gate.GiveUp(t.Context()); err == nil {
			t.Errorf("%s: it is waited for", c.of.Kind)
		}
		if got := gate.Explain(t.Context()) + "; " + gate.Remedy(t.Context()).String(); got != refused.Message+helps {
			t.Errorf("%s: explained %q", c.of.Kind, got)
		}
		later := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "metallb", Name: "speaker-x", Labels: selector.MatchLabels, CreationTimestamp: metav1.Unix(110, 0)}}
		if _, err := api.CoreV1().Pods("metallb").Create(t.Context(), later, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		if err := gate.GiveUp(t.Context()); err != nil || strings.Contains(gate.Explain(t.Context()), says) {
			t.Errorf("%s: a refusal counts though a pod was made since: %v", c.of.Kind, err)
		}
	}
}
