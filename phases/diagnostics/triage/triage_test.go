package triage

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/utils/ptr"
)

var now = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

func before(d time.Duration) metav1.Time { return metav1.NewTime(now.Add(-d)) }

// shop is a namespace as the API shows it where everything answers; tests break one thing.
type shop struct {
	hideLogs bool

	control, worker *corev1.Node
	web             *appsv1.Deployment
	pod             *corev1.Pod
	service         *corev1.Service
	slice           *discoveryv1.EndpointSlice
	more            []runtime.Object

	closed map[string]error // connections that are refused: "FROM ADDRESS:PORT"
	lost   error            // why no name is found
}

func meta(name string, labels map[string]string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: "shop", Name: name, Labels: labels, CreationTimestamp: before(time.Hour)}
}

func node(name string, taints ...corev1.Taint) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name},
		Spec:       corev1.NodeSpec{Taints: taints},
		Status: corev1.NodeStatus{
			Allocatable: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("4028236Ki"),
				corev1.ResourceCPU: resource.MustParse("2")},
			Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue,
				Reason: "KubeletReady"}},
		},
	}
}

func open() *shop {
	labels := map[string]string{"app": "web"}
	spec := corev1.PodSpec{Containers: []corev1.Container{{
		Name: "web", Image: "registry.example/web:v1", Ports: []corev1.ContainerPort{{Name: "http",
			ContainerPort: 8080, Protocol: corev1.ProtocolTCP}},
		Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{corev1.ResourceMemory: resource.MustParse("256Mi")}},
	}}}
	s := &shop{
		control: node("cp-1",
			corev1.Taint{Key: "node-role.kubernetes.io/control-plane", Effect: corev1.TaintEffectNoSchedule}),
		worker: node("worker-1"),
		web: &appsv1.Deployment{ObjectMeta: meta("web", nil), Spec: appsv1.DeploymentSpec{
			Replicas: ptr.To[int32](1), Selector: &metav1.LabelSelector{MatchLabels: labels},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: spec},
		}},
		pod: &corev1.Pod{ObjectMeta: meta("web-7d9c5", labels), Spec: *spec.DeepCopy(), Status: corev1.PodStatus{
			Phase: corev1.PodRunning, PodIP: "10.244.1.4",
			Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionTrue},
				{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
			ContainerStatuses: []corev1.ContainerStatus{{
				Name: "web", Image: "registry.example/web:v1", State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: before(time.Hour)}},
			}},
		}},
		service: &corev1.Service{ObjectMeta: meta("web", nil), Spec: corev1.ServiceSpec{
			Selector: labels, ClusterIP: "10.96.3.4", Ports: []corev1.ServicePort{{Port: 80,
				Protocol: corev1.ProtocolTCP, TargetPort: intstr.FromString("http")}},
		}},
		slice: &discoveryv1.EndpointSlice{ObjectMeta: meta("web-x2",
			map[string]string{discoveryv1.LabelServiceName: "web"}),
			Endpoints: []discoveryv1.Endpoint{{
				TargetRef: &corev1.ObjectReference{Kind: "Pod", Namespace: "shop",
					Name: "web-7d9c5"}, Conditions: discoveryv1.EndpointConditions{Ready: ptr.To(true)},
			}}},
	}
	s.pod.Spec.NodeName = "worker-1"
	s.more = append(s.more, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}})
	return s
}

// Hosts is the network's part of the shop.
func (s *shop) Hosts() []string { return []string{"cp-1", "worker-1"} }

// Connect likewise.
func (s *shop) Connect(_ context.Context, from string, to netip.AddrPort) error {
	return s.closed[from+" "+to.String()]
}

// LookUp likewise.
func (s *shop) LookUp(context.Context, string, string, string) ([]netip.Addr, error) {
	return nil, s.lost
}

// warns adds an event as the kubelet and the controllers write it.
func (s *shop) warns(kind, name, reason, message string) {
	e := &corev1.Event{ObjectMeta: meta(name+"."+reason, nil), Type: corev1.EventTypeWarning, Reason: reason,
		Message: message, LastTimestamp: before(time.Minute),
		InvolvedObject: corev1.ObjectReference{Kind: kind, Namespace: "shop", Name: name}}
	s.more = append(s.more, e)
}

// waits has the container wait for a reason.
func (s *shop) waits(reason, message string) {
	s.pod.Status.Phase = corev1.PodPending
	s.pod.Status.Conditions[1].Status = corev1.ConditionFalse
	s.pod.Status.ContainerStatuses[0].State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason,
		Message: message}}
}

// pends has the pod wait for a node.
func (s *shop) pends(message string) {
	s.pod.Spec.NodeName = ""
	s.pod.Status = corev1.PodStatus{Phase: corev1.PodPending, Conditions: []corev1.PodCondition{{
		Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable, Message: message,
	}}}
}

// ending adds a pod of a database that should be gone since a time.
func (s *shop) ending(name string, since time.Duration) {
	p := s.pod.DeepCopy()
	p.Name, p.Labels, p.Finalizers, p.DeletionTimestamp = name, map[string]string{"app": "db"}, []string{"shop/any"}, ptr.To(before(since))
	s.more = append(s.more, p)
}

func (s *shop) walk(t *testing.T, target string) Report {
	t.Helper()
	objects := slices.Clone(s.more)
	objects = append(objects, s.control, s.worker, s.web, s.service, s.slice)
	if s.pod != nil {
		objects = append(objects, s.pod)
	}
	var to Target
	if err := to.Set(target); err != nil {
		t.Fatal(err)
	}
	out, err := Walk{API: fake.NewClientset(objects...), Network: s, Guarded: true, Spec: "dev.yaml", Now: now, HideLogs: s.hideLogs}.To(t.Context(), to)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// fault is what a walk must end with.
type fault struct {
	target    string // empty: the deployment
	broken    func(*shop)
	step      string
	component string
	seen      string // a part of it
	remedy    string
}

func (f fault) check(t *testing.T) {
	t.Helper()
	s := open()
	f.broken(s)
	if f.target == "" {
		f.target = "deploy/shop/web"
	}
	got := s.walk(t, f.target)
	if got.Fault == nil {
		t.Fatalf("no fault: %+v", got.Steps)
	}
	i := slices.IndexFunc(got.Steps, func(s Step) bool { return s.Result == Faulty })
	if got.Steps[i].Name != f.step || got.Fault.Component != f.component {
		t.Errorf("step %s, %s at fault", got.Steps[i].Name, got.Fault.Component)
	}
	if !strings.Contains(got.Steps[i].Seen, f.seen) {
		t.Errorf("seen %q\nwant %q", got.Steps[i].Seen, f.seen)
	}
	if got.Fault.Remedy.String() != f.remedy {
		t.Errorf("remedy %q\nwant   %q", got.Fault.Remedy, f.remedy)
	}
	for _, s := range got.Steps[i+1:] {
		if s.Result != NotReached {
			t.Errorf("step %s behind the fault: %s", s.Name, s.Result)
		}
	}
}

func all(t *testing.T, faults map[string]fault) {
	for name, f := range faults {
		t.Run(name, f.check)
	}
}

func TestAWalkThatMeetsNoFaultAsksEverything(t *testing.T) {
	for _, target := range []string{"deploy/shop/web", "po/shop/web-7d9c5", "svc/shop/web"} {
		got := open().walk(t, target)
		if got.Verdict() != nil || len(got.Steps) != 8 || got.Steps[7].Seen != "Service web, port 8080 of web-7d9c5" {
			t.Errorf("%s: %+v, %+v", target, got.Steps, got.Fault)
		}
	}
}

// TestALoadBalancerIsMissedWhereItIsAskedAbout, and not while it is being made.
func TestALoadBalancerIsMissedWhereItIsAskedAbout(t *testing.T) {
	for target, age := range map[string]time.Duration{"deploy/shop/web": time.Hour, "svc/shop/web": time.Second} {
		s := open()
		s.service.Spec.Type, s.service.CreationTimestamp = corev1.ServiceTypeLoadBalancer, before(age)
		if got := s.walk(t, target); got.Fault != nil {
			t.Errorf("%s: %v", target, got.Fault)
		}
	}
}

func TestTargetsAreNamedAsForKubectl(t *testing.T) {
	for text, want := range map[string]string{
		"sts/db": "statefulset/default/db", "Deployment/shop/web": "deployment/shop/web", "ds/a/b": "daemonset/a/b", "ing/a/b": "ingress/a/b", "jobs/a/b": "job/a/b",
		"web": "", "deploy/shop/": "", "node/worker-1": "", "a/b/c/d": "",
	} {
		var got Target
		if err := got.Set(text); got.String() != want || (err == nil) != (want != "") {
			t.Errorf("%s: %s, %v", text, got.String(), err)
		}
	}
}

func TestAnObjectThatIsNotThereIsNamedWithWhatIs(t *testing.T) {
	all(t, map[string]fault{
		"another name": {
			target: "deploy/shop/wep",
			broken: func(*shop) {},
			step:   "object", component: itself,
			seen:   "there is no deployment wep in namespace shop (available: web)",
			remedy: "search all namespaces: clusterctl kubectl dev.yaml -- get deployment -A",
		},
		"no namespace": {
			target: "deploy/shopp/web",
			broken: func(*shop) {},
			step:   "object", component: itself,
			seen:   "there is no namespace shopp",
			remedy: "list the namespaces: clusterctl kubectl dev.yaml -- get namespaces",
		},
	})
	if likeness("web", "wep") <= likeness("web", "api") {
		t.Error("api is more like web than wep")
	}
}

// TestPodsThatTheAPIRefusesAreNamedWithWhoRefusesThem: the messages are those of Kubernetes v1.37.
func TestPodsThatTheAPIRefusesAreNamedWithWhoRefusesThem(t *testing.T) {
	refused := func(message string) func(*shop) {
		return func(s *shop) {
			s.pod, s.web.Spec.Template.Spec.ServiceAccountName = nil, "cart"
			s.web.Status.Conditions = []appsv1.DeploymentCondition{{Type: appsv1.DeploymentReplicaFailure,
				Status: corev1.ConditionTrue, Reason: "FailedCreate", Message: message}}
		}
	}
	const full = `pods "web-7d9c5" is forbidden: exceeded quota: small, requested: pods=1, used: pods=2, limited: pods=2`
	all(t, map[string]fault{
		"quota": {
			broken: refused(full),
			step:   "pods", component: quota,
			seen:   "the API server rejects pods of deployment/web: " + full,
			remedy: "check the quota usage: clusterctl kubectl dev.yaml -- describe quota -n shop",
		},
		"pod security": {
			broken: refused(`pods "web-7d9c5" is forbidden: violates PodSecurity "restricted:latest": allowPrivilegeEscalation != false`),
			step:   "pods", component: security,
			remedy: "fix the listed violations, or allow privileged pods in the namespace: clusterctl kubectl dev.yaml -- label --overwrite namespace shop pod-security.kubernetes.io/enforce=privileged",
		},
		"service account": {
			broken: refused(`pods "web-7d9c5" is forbidden: error looking up service account shop/cart: serviceaccount "cart" not found`),
			step:   "pods", component: itself,
			remedy: "create the service account: clusterctl kubectl dev.yaml -- create serviceaccount cart -n shop",
		},
		"dead webhook": {
			broken: refused(`Internal error occurred: failed calling webhook "policy.example": failed to call webhook: Post "https://policy.default.svc:443/": service "policy" not found`),
			step:   "pods", component: webhook,
			remedy: "find the unavailable webhooks: clusterctl doctor dev.yaml",
		},
		"webhook": {
			broken: refused(`admission webhook "policy.example" denied the request: no latest`),
			step:   "pods", component: webhook,
			remedy: "identify the webhook: clusterctl kubectl dev.yaml -- get validatingwebhookconfigurations,mutatingwebhookconfigurations",
		},
		"something else": {
			broken: refused(`pods "web-7d9c5" is forbidden: maximum cpu usage per Container is 1, but limit is 2`),
			step:   "pods", component: admission,
			remedy: "check the events: clusterctl kubectl dev.yaml -- describe deployment/web -n shop",
		},
	})
}

func TestWorkloadsWithoutPodsAreNamedWithTheReason(t *testing.T) {
	set := func(s *shop) *appsv1.StatefulSet {
		out := &appsv1.StatefulSet{ObjectMeta: meta("db", nil),
			Spec: appsv1.StatefulSetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}}}}
		s.more = append(s.more, out)
		return out
	}
	all(t, map[string]fault{
		"scaled to 0": {
			broken: func(s *shop) { s.pod, s.web.Spec.Replicas = nil, ptr.To[int32](0) },
			step:   "pods", component: itself,
			seen:   "deployment/web is scaled to 0 pods",
			remedy: "scale it up: clusterctl kubectl dev.yaml -- scale deployment/web -n shop --replicas=1",
		},
		"paused": {
			broken: func(s *shop) { s.pod, s.web.Spec.Paused = nil, true },
			step:   "pods", component: itself,
			seen:   "deployment/web is paused",
			remedy: "resume the rollout: clusterctl kubectl dev.yaml -- rollout resume deployment/web -n shop",
		},
		"nobody looked": {
			broken: func(s *shop) { s.pod, s.web.Generation = nil, 1 },
			step:   "pods", component: controllers,
			seen:   "the controller manager has not reconciled deployment/web",
			remedy: "check that the control plane components are running: clusterctl status dev.yaml",
		},
		"refused, as only events say": {
			target: "sts/shop/db",
			step:   "pods", component: quota,
			seen: "create Pod db-0 in StatefulSet db failed",
			broken: func(s *shop) {
				set(s)
				s.warns("StatefulSet", "db", "FailedCreate",
					`create Pod db-0 in StatefulSet db failed error: pods "db-0" is forbidden: exceeded quota: small`)
			},
			remedy: "check the quota usage: clusterctl kubectl dev.yaml -- describe quota -n shop",
		},
		"the former pod does not end": {
			target: "sts/shop/db",
			step:   "pods", component: kubelet,
			seen:   "statefulset/db cannot replace pod db-0, which is still terminating on node worker-1 (deletion deadline: 2026-03-01 11:00:00 UTC)",
			broken: func(s *shop) { set(s); s.ending("db-0", time.Hour) },
			remedy: "check the events: clusterctl kubectl dev.yaml -- describe pod/db-0 -n shop",
		},
		"one of several pods is on a dead node": {
			target: "sts/shop/db",
			step:   "pods", component: kubelet,
			seen: " is not ready; statefulset/db cannot replace pod",
			broken: func(s *shop) {
				set(s).Spec.Replicas = ptr.To[int32](2)
				s.ending("db-1", time.Hour)
				other := s.pod.DeepCopy()
				other.Name, other.Labels = "db-0", map[string]string{"app": "db"}
				s.more = append(s.more, other)
				s.worker.Status.Conditions[0].Status = corev1.ConditionUnknown
			},
			remedy: "recover the node or, if it is permanently shut down, mark it out of service: " +
				"clusterctl kubectl dev.yaml -- taint node worker-1 node.kubernetes.io/out-of-service=nodeshutdown:NoExecute",
		},
		"the former pod still ends": {
			target: "sts/shop/db",
			step:   "pods", component: kubelet,
			seen:   "pod db-0, which is still terminating on node worker-1 (deletion deadline: 2026-03-01 12:00:20 UTC)",
			broken: func(s *shop) { set(s); s.ending("db-0", -20*time.Second) },
			remedy: "check the events: clusterctl kubectl dev.yaml -- describe pod/db-0 -n shop",
		},
		"no reason": {
			target: "sts/shop/db",
			broken: func(s *shop) { set(s) },
			step:   "pods", component: controllers,
			seen:   "the controller manager has created no pods for statefulset/db",
			remedy: "check that the control plane components are running: clusterctl status dev.yaml",
		},
		"no node": {
			target: "ds/shop/agent",
			step:   "pods", component: itself,
			seen: "daemonset/agent matches no node",
			broken: func(s *shop) {
				s.more = append(s.more,
					&appsv1.DaemonSet{ObjectMeta: meta("agent", nil),
						Spec: appsv1.DaemonSetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "agent"}}}})
			},
			remedy: "compare its node selector with nodes' labels: clusterctl kubectl dev.yaml -- get nodes --show-labels",
		},
	})
}

var errRefused = errors.New("ssh: rejected: connect failed (Connection refused)")
