package world

import (
	"fmt"
	"maps"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// NodesAnnotation lists the nodes of a StatefulSet's or a DaemonSet's pods, separated by spaces. The world runs no pods
// for a workload without it.
const NodesAnnotation = "nodes"

// runStatefulSet recreates each pod when its node accepts pods, as if it had a local volume. It has no rolling update.
func (db *database) runStatefulSet(s *appsv1.StatefulSet) {
	for i, node := range strings.Fields(s.Annotations[NodesAnnotation]) {
		name := fmt.Sprint(s.Name, "-", i)
		p := get[*corev1.Pod](db, "pods", s.Namespace, name)
		if p == nil {
			p = podOf(s, "StatefulSet", name, s.Spec.Template)
			p.Spec.NodeSelector = map[string]string{corev1.LabelHostname: node}
			p.Labels[pinnedLabel] = node
			db.put("pods", p)
		}
	}
}

// pinnedLabel names the only node that the scheduler may give a pod.
const pinnedLabel = "pinned"

// runDaemonSet keeps a pod on each node. It stops one pod of an earlier template when all pods are ready.
func (db *database) runDaemonSet(d *appsv1.DaemonSet) {
	var outdated *corev1.Pod
	available := true
	for node := range strings.FieldsSeq(d.Annotations[NodesAnnotation]) {
		name := d.Name + "-" + node
		p := get[*corev1.Pod](db, "pods", d.Namespace, name)
		if p == nil {
			p = podOf(d, "DaemonSet", name, d.Spec.Template)
			p.Spec.NodeName = node
			db.put("pods", p)
		}
		if available = available && podReady(p); !maps.Equal(p.Annotations, d.Spec.Template.Annotations) {
			outdated = p
		}
	}
	if available && outdated != nil {
		db.terminate(outdated)
	}
}

func podOf(owner object, kind, name string, template corev1.PodTemplateSpec) *corev1.Pod {
	p := &corev1.Pod{ObjectMeta: named(owner.GetNamespace(), name), Spec: withTrust(template.Spec), Status: corev1.PodStatus{Phase: corev1.PodPending}}
	p.Labels, p.Annotations = maps.Clone(template.Labels), template.Annotations
	p.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(owner, appsv1.SchemeGroupVersion.WithKind(kind))}
	return p
}
