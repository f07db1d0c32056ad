package gate_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"clusterctl/e2e/hosttest"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
)

const customCNI = "  network: {cni: none, daemonSet: kube-system/agent}\n"

// agentObjects returns a DaemonSet that wants this many pods, and its pod on worker-1.
func agentObjects(wanted int32, state corev1.ContainerState) []runtime.Object {
	labels := map[string]string{"app": "agent"}
	return []runtime.Object{
		&appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "agent"},
			Spec: appsv1.DaemonSetSpec{Selector: &metav1.LabelSelector{MatchLabels: labels}}, Status: appsv1.DaemonSetStatus{DesiredNumberScheduled: wanted}},
		&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "agent-x", Labels: labels}, Spec: corev1.PodSpec{NodeName: "worker-1"},
			Status: corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{{Name: "main", ContainerID: "containerd://abc", State: state}}}},
	}
}

var crashing = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}

func TestCNIGatesApplyOnceTheCNIIsInstalled(t *testing.T) {
	ready := &corev1.NodeList{Items: []corev1.Node{{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}}}}
	for name, c := range map[string]struct {
		seen    cluster.Snapshot
		configs []observe.CNIConfig
		want    string
	}{
		"no DaemonSet":              {cluster.Snapshot{}, nil, ""},
		"first up was interrupted":  {cluster.Snapshot{Agent: &appsv1.DaemonSetStatus{}}, nil, ""},
		"unknown CNI":               {cluster.Snapshot{}, []observe.CNIConfig{{}}, "node Ready"},
		"configuration was deleted": {cluster.Snapshot{Agent: &appsv1.DaemonSetStatus{NumberReady: 2}}, nil, "node Ready, CNI pod ready"},
		"all agents are broken":     {cluster.Snapshot{Agent: &appsv1.DaemonSetStatus{}, Nodes: ready}, []observe.CNIConfig{{}}, "node Ready, CNI pod ready"},
	} {
		e := silent(t, "  network: {cni: none, kubeProxy: none, daemonSet: kube-system/agent}\n")
		c.seen.Reports = map[string]observe.Report{"worker-1": {Running: map[string]string{"kubelet": "v1.37.4"}, CNIConfigs: c.configs}}
		e.Cluster = phasetest.Resolve(t, e.Cluster, c.seen)
		var got []string
		for _, g := range gate.NodeRestarted(e, e.Cluster.Inventory.Workers()[0]) {
			got = append(got, g.Name)
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: got gates %q, want %q", name, got, c.want)
		}
	}
}

func TestCNIGateWaitsForARunningAgent(t *testing.T) {
	for name, c := range map[string]struct {
		node, containers string
		objects          []runtime.Object
		want             string
	}{
		"ready":                       {"worker-1", "abc\n", agentObjects(2, corev1.ContainerState{}), ""},
		"status of the previous boot": {"worker-1", "def\n", agentObjects(2, corev1.ContainerState{}), "container main of the CNI's pod kube-system/agent-x is not running"},
		"crashing":                    {"worker-1", "", agentObjects(2, crashing), "the CNI's pod kube-system/agent-x is not ready: container main is waiting: CrashLoopBackOff"},
		"pod is missing":              {"cp-1", "", agentObjects(2, crashing), "the CNI's DaemonSet kube-system/agent has no pod on this node"},
		"node is not selected":        {"cp-1", "", agentObjects(1, crashing), ""},
	} {
		e := silent(t, customCNI, c.objects...)
		e.Cluster.Hosts = map[string]cluster.HostStatus{c.node: {RunsAgent: true}}
		handle, err := e.Hosts.Get(c.node)
		if err != nil {
			t.Fatal(err)
		}
		handle.(*hosttest.Fake).Handle(hosttest.Print(c.containers), "sh")
		h, _ := e.Cluster.Inventory.Get(c.node)
		gates := gate.NodeRestarted(e, h)
		g := gates[slices.IndexFunc(gates, func(g health.Condition) bool { return g.Name == "CNI pod ready" })]
		if err := g.Check(t.Context()); (err == nil) != (c.want == "") || err != nil && err.Error() != c.want {
			t.Errorf("%s: got error %v, want %q", name, err, c.want)
		}
		if got := g.Remedy(t.Context()).String(); got != "if the CNI's settings are the cause, correct them and apply them first: clusterctl up spec.yaml --phase addons" {
			t.Errorf("%s: got advice %q", name, got)
		}
	}
}

func TestCNITrafficAndAgentsAreChecked(t *testing.T) {
	dns := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "coredns-x", Labels: map[string]string{"k8s-app": "kube-dns"}},
		Spec: corev1.PodSpec{NodeName: "cp-1"}, Status: corev1.PodStatus{Phase: corev1.PodRunning, PodIP: "10.244.0.5"}}
	faults, err := gate.AskNetwork(t.Context(), silent(t, customCNI, append(agentObjects(2, crashing), dns)...), 2)
	if err != nil {
		t.Fatal(err)
	}
	got := errors.Join(faults["worker-1"]...).Error()
	for _, want := range []string{
		"CrashLoopBackOff; find out why: clusterctl doctor spec.yaml --for daemonset/kube-system/agent",
		"service address 10.96.0.1:443", "through cluster DNS at 10.96.0.10", "cannot reach pod coredns-x on cp-1 (10.244.0.5:53)",
		"; check that the CNI's pods are ready, and that its ports are open between the hosts; see docs/guides/cni.md",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the faults lack %q:\n%s", want, got)
		}
	}
}

func TestCNITrafficThatIsNotSentIsNotChecked(t *testing.T) {
	policy := &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "deny"}}
	for _, c := range []struct {
		lines   string
		objects []runtime.Object
		want    bool
	}{{"", nil, true}, {customCNI, nil, true}, {customCNI, []runtime.Object{policy}, false}, {"  network: {cni: none}\n", nil, false}} {
		if got, err := gate.ChecksPodTraffic(t.Context(), silent(t, c.lines, c.objects...)); err != nil || got != c.want {
			t.Errorf("%q with %d policies: got %t, error %v", c.lines, len(c.objects), got, err)
		}
	}
}

func TestCNIPresetsAreWaitedFor(t *testing.T) {
	for cni, want := range map[string]string{"cilium": "pod network cilium available", "calico": "pod network calico-node available"} {
		gates := gate.Addons(silent(t, "  network: {cni: "+cni+"}\n"))
		if !slices.ContainsFunc(gates, func(g health.Condition) bool { return g.Name == want }) {
			t.Errorf("%s: no gate is named %q", cni, want)
		}
	}
}
