package kube_test

import (
	"errors"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"clusterctl/phases/clients/kube"
)

func TestDetachLeavesAPodWhoseImageAWebhookWouldChange(t *testing.T) {
	p := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Image: "web:1"}}}}
	p.OwnerReferences = []metav1.OwnerReference{{Kind: "ReplicaSet", Controller: new(true)}}
	api := fake.NewClientset()
	api.PrependReactor("patch", "pods", func(a clienttesting.Action) (bool, runtime.Object, error) {
		if len(a.(clienttesting.PatchActionImpl).PatchOptions.DryRun) == 0 {
			t.Error("the pod was changed")
		}
		return true, &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Image: "mirror.example/web:1"}}}}, nil
	})
	if err := kube.Detach(t.Context(), api, p, &appsv1.Deployment{}); !errors.Is(err, kube.ErrMutated) {
		t.Errorf("error %v", err)
	}
}

func TestWhyNotReadyNamesAReadinessGate(t *testing.T) {
	p := &corev1.Pod{Spec: corev1.PodSpec{ReadinessGates: []corev1.PodReadinessGate{{ConditionType: "example.com/target"}}}, Status: corev1.PodStatus{Phase: corev1.PodRunning}}
	if got, want := kube.WhyNotReady(p), "is not ready: its readiness gate example.com/target is not true"; got != want {
		t.Errorf("reason %q, want %q", got, want)
	}
}
