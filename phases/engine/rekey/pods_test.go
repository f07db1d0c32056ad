package rekey

import (
	"fmt"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/phases/clients/kube"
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
	always, named := corev1.RestartPolicyAlways, func(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: "shop", Name: name} }
	set := func(name string, strategy appsv1.StatefulSetUpdateStrategy, restartedAt string) *appsv1.StatefulSet {
		s := &appsv1.StatefulSet{ObjectMeta: named(name), Spec: appsv1.StatefulSetSpec{UpdateStrategy: strategy}}
		s.Spec.Template.Annotations = map[string]string{"kubectl.kubernetes.io/restartedAt": restartedAt}
		return s
	}
	restartedLongAgo := pod("queue", "StatefulSet", always)
	restartedLongAgo.Annotations = map[string]string{"kubectl.kubernetes.io/restartedAt": "last year"}
	api := &kube.Client{Interface: fake.NewClientset(pod("alone", "", always), pod("backup", "Job", corev1.RestartPolicyNever), pod("db", "Cluster", always),
		restartedLongAgo, set("queue", appsv1.StatefulSetUpdateStrategy{}, "last year"),
		pod("rolling", "StatefulSet", always), set("rolling", appsv1.StatefulSetUpdateStrategy{}, "in the previous attempt"),
		pod("staged", "StatefulSet", always), set("staged", appsv1.StatefulSetUpdateStrategy{RollingUpdate: &appsv1.RollingUpdateStatefulSetStrategy{Partition: new(int32(1))}}, ""),
		pod("vault", "StatefulSet", always), set("vault", appsv1.StatefulSetUpdateStrategy{Type: appsv1.OnDeleteStatefulSetStrategyType}, "by an earlier release"),
		pod("agent", "DaemonSet", always),
		&appsv1.DaemonSet{ObjectMeta: named("agent"), Spec: appsv1.DaemonSetSpec{UpdateStrategy: appsv1.DaemonSetUpdateStrategy{Type: appsv1.OnDeleteDaemonSetStrategyType}}})}
	strategies, err := api.Strategies(t.Context())
	if err != nil || !strategies[kube.Workload{Kind: "DaemonSet", Namespace: "shop", Name: "agent"}].Manual {
		t.Fatal(strategies, err)
	}
	evicted, others, err := podsToEvict(t.Context(), api, strategies, nil, time.Now())
	if got := fmt.Sprint(evicted, others); err != nil || got != "map[worker-1:[db staged vault]] [pod shop/alone job shop/backup statefulset shop/queue]" {
		t.Errorf("got %s, error %v", got, err)
	}
}
