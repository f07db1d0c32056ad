package triage

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/utils/ptr"

	"clusterctl/phases/clients/drain"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// TestWhatIsWrongWithManyWorkloadsIsAFewLines, and none is about those that are not people's.
func TestWhatIsWrongWithManyWorkloadsIsAFewLines(t *testing.T) {
	objects := []runtime.Object{
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "kube-system"}}, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}},
		node("worker-1"),
	}
	for i := range 100 {
		for _, namespace := range []string{"kube-system", "shop"} {
			objects = append(objects, careless(namespace, fmt.Sprintf("w%02d", i))...)
		}
	}
	got, err := Survey(t.Context(), fake.NewClientset(objects...), "dev.yaml", drain.Options{}, 4)
	if err != nil {
		t.Fatal(err)
	}
	want := []finding.Finding{
		{Check: "storage",
			Message: "100 PVCs without a provisioner: shop/w00 (the cluster has no StorageClass), ",
			Remedy:  remedy.Do("set spec.addons.storage to enable a provisioner, and run").Run("clusterctl", "up", "dev.yaml")},
		{Check: "selectors",
			Message: "100 Services whose selector matches no pod: shop/w00, shop/w01, shop/w02, and 97 more",
			Remedy:  remedy.Do("compare each Service's selector with the pods' labels").Run("clusterctl", "kubectl", "dev.yaml", "--", "get", "pods", "-A", "--show-labels")},
		{Check: "drains",
			Message: "100 pods would block a node drain: shop/w00 (PodDisruptionBudget shop/w00 requires all of its pods to stay available), ",
			Remedy:  remedy.Do("change the PodDisruptionBudgets to allow evictions").Then("list the budgets").Run("clusterctl", "kubectl", "dev.yaml", "--", "get", "pdb", "-A")},
		{Check: "replicas", Message: "100 workloads with a single replica (unavailable if its node fails): shop/w00, ",
			Remedy: remedy.Do("add a second replica if the workload supports it").Run("clusterctl", "kubectl", "dev.yaml", "--", "scale", "deployment/w00", "-n", "shop", "--replicas=2")},
		{Check: "requests",
			Message: "100 workloads without a memory request (nodes can become overcommitted): shop/w00, ",
			Remedy:  remedy.Do("set a memory request").Run("clusterctl", "kubectl", "dev.yaml", "--", "set", "resources", "deployment/w00", "-n", "shop", "--requests=memory=128Mi")},
	}
	if !slices.EqualFunc(got, want, func(a, b finding.Finding) bool {
		return a.Check == b.Check && a.Severity == finding.SeverityWarning && strings.HasPrefix(a.Message,
			b.Message) && a.Remedy.Equal(b.Remedy)
	}) {
		t.Errorf("got %+v", got)
	}
}

func TestTheDrainRemedyMatchesTheCause(t *testing.T) {
	const manage = "manage each standalone pod with a controller such as a Deployment, or delete the pod before a drain"
	stuck := []drain.Pod{{Namespace: "shop", Name: "debug", Why: "the pod has no controller to recreate it", Obstacle: drain.Unowned}}
	if got := judgeStuck("dev.yaml", stuck); len(got) != 1 || got[0].Remedy.String() != manage {
		t.Errorf("standalone pod: %+v", got)
	}
	stuck = append(stuck, drain.Pod{Namespace: "shop", Name: "db-0", Why: "budget"})
	if got := judgeStuck("dev.yaml", stuck); len(got) != 1 || !strings.HasPrefix(got[0].Remedy.String(), manage+"; change the PodDisruptionBudgets") {
		t.Errorf("both causes: %+v", got)
	}
}

// TestPodsThatCannotRunAreNamed, and none that is on its way.
func TestPodsThatCannotRunAreNamed(t *testing.T) {
	pod := func(name string, status corev1.PodStatus) *corev1.Pod {
		return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}, Status: status}
	}
	waits := func(reason string) corev1.PodStatus {
		return corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}}}}}
	}
	got, err := Survey(t.Context(), fake.NewClientset(
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}},
		pod("large", corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse}}}),
		pod("new", waits("ContainerCreating")), pod("typo", waits("ImagePullBackOff")),
		pod("wrong", corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{RestartCount: 2,
			State:                corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.Now()}},
			LastTerminationState: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1}}}}}),
	), "dev.yaml", drain.Options{}, 4)
	if err != nil || len(got) == 0 || got[0].Message != "3 pods that cannot run: shop/large (unschedulable), shop/typo (ImagePullBackOff), shop/wrong (restart loop, last exit code 1)" ||
		got[0].Remedy.String() != "find the cause: clusterctl doctor dev.yaml --for pod/shop/large" {
		t.Errorf("error %v, findings %+v", err, got)
	}
}

// TestPodsThatDoNotGetReadyAreNamed, and none that has begun a while ago: also not where its host was off for long.
func TestPodsThatDoNotGetReadyAreNamed(t *testing.T) {
	ago := func(d time.Duration) metav1.Time { return metav1.NewTime(time.Now().Add(-d)) }
	pod := func(name string, unready, created, started time.Duration) *corev1.Pod {
		return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name}, Status: corev1.PodStatus{
			Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: ago(unready)},
				{Type: corev1.PodReadyToStartContainers, Status: corev1.ConditionTrue, LastTransitionTime: ago(created)}},
			ContainerStatuses: []corev1.ContainerStatus{{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: ago(started)}}}}}}
	}
	mounts := pod("mounts", time.Hour, time.Hour, time.Hour)
	mounts.Status.ContainerStatuses[0].State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ContainerCreating"}}
	done := pod("half-done", time.Hour, time.Hour, time.Hour) // of a job
	done.Status.ContainerStatuses = append(done.Status.ContainerStatuses, corev1.ContainerStatus{State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}}})
	got, err := Survey(t.Context(), fake.NewClientset(
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}}, mounts, done, pod("probe", time.Hour, 2*time.Hour, 2*time.Hour),
		pod("new", time.Minute, time.Minute, time.Minute), pod("was-off", time.Hour, time.Minute, 2*time.Hour), pod("restarted", time.Hour, time.Hour, time.Minute),
	), "dev.yaml", drain.Options{}, 4)
	since := ago(time.Hour).UTC().Format(" (since 2006-01-02 15:04 UTC)")
	if want := "2 pods persistently not ready: shop/mounts" + since + ", shop/probe" + since; err != nil || len(got) != 1 || got[0].Message != want ||
		got[0].Remedy.String() != "find the cause: clusterctl doctor dev.yaml --for pod/shop/mounts" {
		t.Errorf("error %v, findings %+v, want %s", err, got, want)
	}
}

// TestWorkloadsWithoutPodsAreNamedWhereTheAPIRefusesThem for longer than a rollout or a webhook's start takes. One pod that does
// not exist needs no second.
func TestWorkloadsWithoutPodsAreNamedWhereTheAPIRefusesThem(t *testing.T) {
	refused := func(since time.Duration) *appsv1.Deployment {
		d := open().web.DeepCopy()
		d.Status.Conditions = []appsv1.DeploymentCondition{{Type: appsv1.DeploymentReplicaFailure, Status: corev1.ConditionTrue,
			Message: "violates PodSecurity", LastTransitionTime: metav1.NewTime(time.Now().Add(-since))}}
		return d
	}
	running, ending := open().pod, open().pod
	ending.DeletionTimestamp, ending.Finalizers = ptr.To(metav1.Now()), []string{"shop/any"}
	for name, c := range map[string]struct {
		since time.Duration
		pod   *corev1.Pod
		want  string
	}{
		"no pod":                 {time.Hour, &corev1.Pod{}, "1 workload cannot create pods (rejected by the API server): shop/web"},
		"no pod yet":             {time.Second, &corev1.Pod{}, ""},
		"the old pod is there":   {time.Hour, running, "1 workload with a single replica (unavailable if its node fails): shop/web"},
		"the old pod still ends": {time.Hour, ending, ""},
	} {
		got, err := Survey(t.Context(), fake.NewClientset(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}}, refused(c.since), c.pod), "dev.yaml", drain.Options{}, 4)
		if err != nil || len(got) != min(1, len(c.want)) || len(got) > 0 && got[0].Message != c.want {
			t.Errorf("%s: error %v, findings %+v, want %q", name, err, got, c.want)
		}
		if strings.Contains(c.want, "refuses") && got[0].Remedy.String() != "find the cause: clusterctl doctor dev.yaml --for deployment/shop/web" {
			t.Errorf("%s: remedy %q", name, got[0].Remedy)
		}
	}
}

// TestADeploymentThatIsPausedBeforeItsFirstPodIsNamed, and none that has pods of an earlier rollout.
func TestADeploymentThatIsPausedBeforeItsFirstPodIsNamed(t *testing.T) {
	s := open()
	s.web.Spec.Paused = true
	objects := append(s.more, s.web)
	got, err := Survey(t.Context(), fake.NewClientset(objects...), "dev.yaml", drain.Options{}, 4)
	if err != nil || len(got) != 1 || got[0].Message != "1 paused deployment without pods: shop/web" ||
		got[0].Remedy.String() != "resume the rollout: clusterctl kubectl dev.yaml -- rollout resume deployment/web -n shop" {
		t.Errorf("error %v, findings %+v", err, got)
	}
	got, err = Survey(t.Context(), fake.NewClientset(append(objects, s.pod)...), "dev.yaml", drain.Options{}, 4)
	if err != nil || len(got) != 1 || got[0].Check != "replicas" {
		t.Errorf("with a pod: error %v, findings %+v", err, got)
	}
}

// careless is a workload with one pod that a budget keeps, without requests, a Service for other labels, and a claim.
func careless(namespace, name string) []runtime.Object {
	labels := map[string]string{"app": name}
	meta := metav1.ObjectMeta{Namespace: namespace, Name: name}
	selector := &metav1.LabelSelector{MatchLabels: labels}
	pod := &corev1.Pod{ObjectMeta: meta,
		Spec:   corev1.PodSpec{NodeName: "worker-1", Containers: []corev1.Container{{Name: "web"}}},
		Status: corev1.PodStatus{Phase: corev1.PodRunning}}
	pod.Labels, pod.OwnerReferences = labels, []metav1.OwnerReference{{Kind: "ReplicaSet", Controller: ptr.To(true)}}
	return []runtime.Object{
		pod,
		&appsv1.Deployment{ObjectMeta: meta,
			Spec: appsv1.DeploymentSpec{Selector: selector,
				Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: pod.Spec}}},
		&policyv1.PodDisruptionBudget{ObjectMeta: meta, Spec: policyv1.PodDisruptionBudgetSpec{Selector: selector},
			Status: policyv1.PodDisruptionBudgetStatus{DesiredHealthy: 1, CurrentHealthy: 1, ExpectedPods: 1}},
		&corev1.Service{ObjectMeta: meta, Spec: corev1.ServiceSpec{Selector: map[string]string{"app": "x" + name}}},
		&corev1.PersistentVolumeClaim{ObjectMeta: meta,
			Status: corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimPending}},
	}
}

// TestRequestsThatALimitRangeHasMadeCount: the pods have them, and not the template.
func TestRequestsThatALimitRangeHasMadeCount(t *testing.T) {
	s := open()
	s.web.Spec.Template.Spec.Containers = []corev1.Container{{Name: "web"}}
	for memory, want := range map[string]int{"0": 1, "64Mi": 0} {
		s.pod.Spec.Containers[0].Resources.Requests = corev1.ResourceList{corev1.ResourceMemory: resource.MustParse(memory)}
		o := Objects{Workloads: []Workload{ofDeployment(*s.web)}, Pods: []corev1.Pod{*s.pod}}
		if got := o.withoutMemory("dev.yaml"); len(got) != want {
			t.Errorf("%s: %v", memory, got)
		}
	}
}
