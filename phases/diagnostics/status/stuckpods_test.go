package status

import (
	"maps"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"
)

func TestStuckPodsCountUnlessTheNodeStartsOthers(t *testing.T) {
	now := time.Now()
	pod := func(name string, sandbox corev1.ConditionStatus, age time.Duration) *corev1.Pod {
		return &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: name, UID: types.UID(name)}, Spec: corev1.PodSpec{NodeName: "w1"},
			Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReadyToStartContainers, Status: sandbox, LastTransitionTime: metav1.NewTime(now.Add(-age))}}},
		}
	}
	failure := &corev1.Event{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web.1"}, InvolvedObject: corev1.ObjectReference{UID: "web"},
		Reason: "FailedCreatePodSandBox", Message: "read-only file system", Source: corev1.EventSource{Host: "w1"},
	}
	stuck, older := pod("web", corev1.ConditionFalse, 5*time.Minute), pod("db", corev1.ConditionTrue, time.Hour)
	tuned := stuck.DeepCopy()
	tuned.Spec.SecurityContext = &corev1.PodSecurityContext{Sysctls: []corev1.Sysctl{{Name: "net.ipv4.tcp_syncookies", Value: "x"}}}
	for name, tt := range map[string]struct {
		web, other *corev1.Pod
		want       map[string]string
	}{
		"the pod is stuck":            {stuck, older, map[string]string{"w1": "pod default/web: read-only file system"}},
		"another pod started later":   {stuck, pod("db", corev1.ConditionTrue, time.Minute), nil},
		"the pod has started since":   {pod("web", corev1.ConditionTrue, 5*time.Minute), older, nil},
		"the pod has its own sysctls": {tuned, older, nil},
		"the pod is new":              {pod("web", corev1.ConditionFalse, 90*time.Second), older, nil},
	} {
		if got, err := stuckNodes(t.Context(), fake.NewClientset(failure, tt.web, tt.other), now); err != nil || !maps.Equal(got, tt.want) {
			t.Errorf("%s: got %v and error %v, want %v", name, got, err, tt.want)
		}
	}
}

func TestOnlyFailuresOfTheNodeMakeAPodStuck(t *testing.T) {
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "web", UID: "web"}, Spec: corev1.PodSpec{NodeName: "w1"},
		Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReadyToStartContainers, LastTransitionTime: metav1.NewTime(time.Now().Add(-time.Hour))}}},
	}
	for event, want := range map[[2]string]int{
		{"Failed", "error making pod data directories: read-only file system"}:                                   1,
		{"FailedMount", `MountVolume.SetUp failed for volume "kube-api-access-x7k2p" : no space left on device`}: 1,
		{"FailedMount", `MountVolume.SetUp failed for volume "config" : configmap "web" not found`}:              0,
	} {
		api := fake.NewClientset(pod, &corev1.Event{InvolvedObject: corev1.ObjectReference{UID: "web"}, Reason: event[0], Message: event[1], Source: corev1.EventSource{Host: "w1"}})
		if got, err := stuckNodes(t.Context(), api, time.Now()); err != nil || len(got) != want {
			t.Errorf("%q: got %v and error %v", event, got, err)
		}
	}
}
