package rotation

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/phases/kube"
)

func TestCARotationEvictsOnlyPodsThatTheirControllerRecreates(t *testing.T) {
	pod := func(name, ownerKind string, policy corev1.RestartPolicy) *corev1.Pod {
		ca := corev1.VolumeProjection{ConfigMap: &corev1.ConfigMapProjection{LocalObjectReference: corev1.LocalObjectReference{Name: "kube-root-ca.crt"}}}
		p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID(name)}, Spec: corev1.PodSpec{
			NodeName: "worker-1", RestartPolicy: policy,
			Volumes: []corev1.Volume{{VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{Sources: []corev1.VolumeProjection{ca}}}}},
		}}
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
		if ownerKind != "" {
			p.OwnerReferences = []metav1.OwnerReference{{Kind: ownerKind, Name: name, Controller: new(true)}}
		}
		return p
	}
	api := &kube.Client{Interface: fake.NewClientset(pod("alone", "", corev1.RestartPolicyAlways), pod("backup", "Job", corev1.RestartPolicyNever),
		pod("db", "Cluster", corev1.RestartPolicyAlways), pod("queue", "StatefulSet", corev1.RestartPolicyAlways))}
	evicted, others, err := podsToEvict(t.Context(), api, nil, time.Now())
	if got := fmt.Sprint(evicted, others); err != nil || got != "map[worker-1:[db]] [pod shop/alone job shop/backup statefulset shop/queue]" {
		t.Errorf("got %s, error %v", got, err)
	}
}
