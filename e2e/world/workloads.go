package world

import (
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"
)

func (db *database) terminate(p *corev1.Pod) {
	if p.Spec.NodeName == "" {
		db.remove("pods", p)
	} else if p.DeletionTimestamp == nil {
		ending := *p
		ending.DeletionTimestamp = new(metav1.Now())
		if grace := time.Duration(ptr.Deref(p.Spec.TerminationGracePeriodSeconds, 0)) * time.Second; grace > time.Hour || p.Labels[SlowStopLabel] != "" { // Such a pod uses all of it.
			ending.DeletionTimestamp = new(metav1.NewTime(time.Now().Add(grace)))
		}
		db.put("pods", &ending)
	}
}

func (db *database) podsOf(namespace string, selector *metav1.LabelSelector) []*corev1.Pod {
	selects := must(metav1.LabelSelectorAsSelector(selector))
	return list(db, "pods", namespace, func(p *corev1.Pod) bool { return p.DeletionTimestamp == nil && selects.Matches(labels.Set(p.Labels)) })
}

func count(pods []*corev1.Pod, is func(*corev1.Pod) bool) (n int32) {
	for _, p := range pods {
		if is(p) {
			n++
		}
	}
	return n
}

// budget returns the status of a PodDisruptionBudget, and its pods.
func (db *database) budget(b *policyv1.PodDisruptionBudget) (s policyv1.PodDisruptionBudgetStatus, pods []*corev1.Pod) {
	pods = db.podsOf(b.Namespace, b.Spec.Selector)
	s.CurrentHealthy, s.ExpectedPods = count(pods, podReady), int32(len(pods))
	if b.Spec.MinAvailable != nil {
		s.DesiredHealthy = b.Spec.MinAvailable.IntVal
	} else if d := get[*appsv1.Deployment](db, "deployments", b.Namespace, b.Name); d != nil {
		s.DesiredHealthy = ptr.Deref(d.Spec.Replicas, 1) - b.Spec.MaxUnavailable.IntVal
	}
	s.DisruptionsAllowed = max(s.CurrentHealthy-s.DesiredHealthy, 0)
	return s, pods
}

func (db *database) evict(p *corev1.Pod) error {
	for _, b := range list[*policyv1.PodDisruptionBudget](db, "poddisruptionbudgets", p.Namespace, nil) {
		if s, pods := db.budget(b); podReady(p) && s.DisruptionsAllowed == 0 && slices.Contains(pods, p) {
			refusal := apierrors.NewTooManyRequests("Cannot evict pod as it would violate the pod's disruption budget.", 0)
			refusal.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: policyv1.DisruptionBudgetCause, Message: "The disruption budget " + b.Name + " needs more healthy pods"}}
			return refusal
		}
	}
	db.terminate(p)
	db.countBudgets(p.Namespace) // The API server counts an eviction itself.
	return nil
}

func (db *database) countBudgets(namespace string) {
	for _, b := range list[*policyv1.PodDisruptionBudget](db, "poddisruptionbudgets", namespace, nil) {
		if s, _ := db.budget(b); !reflect.DeepEqual(s, b.Status) {
			b = b.DeepCopy()
			b.Status = s
			db.put("poddisruptionbudgets", b)
		}
	}
}

// runWorkloads runs the controllers in each namespace that has changed, and then the scheduler.
func (db *database) runWorkloads() {
	changed := slices.Sorted(maps.Keys(db.changed))
	db.changed = nil
	for _, namespace := range changed {
		for _, d := range list[*appsv1.Deployment](db, "deployments", namespace, nil) {
			db.deploy(d)
		}
		for _, s := range list[*appsv1.StatefulSet](db, "statefulsets", namespace, nil) {
			db.runStatefulSet(s)
		}
		for _, d := range list[*appsv1.DaemonSet](db, "daemonsets", namespace, nil) {
			db.runDaemonSet(d)
		}
		db.countBudgets(namespace)
	}
	db.schedule()
}

// deploy creates all new pods at once, and stops an old one for each that is ready.
func (db *database) deploy(d *appsv1.Deployment) {
	hash, want := checksum(string(must(d.Spec.Template.Marshal())))[:8], ptr.Deref(d.Spec.Replicas, 1)
	set := get[*appsv1.ReplicaSet](db, "replicasets", d.Namespace, d.Name+"-"+hash)
	if set == nil {
		set = &appsv1.ReplicaSet{ObjectMeta: named(d.Namespace, d.Name+"-"+hash), Spec: appsv1.ReplicaSetSpec{Selector: d.Spec.Selector, Template: *d.Spec.Template.DeepCopy()}}
		set.Labels = map[string]string{appsv1.DefaultDeploymentUniqueLabelKey: hash}
		set.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(d, appsv1.SchemeGroupVersion.WithKind("Deployment"))}
		set.Spec.Template.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = hash
		set.Spec.Template.Spec = withTrust(set.Spec.Template.Spec)
		db.put("replicasets", set)
	}
	current := func(p *corev1.Pod) bool { return p.Labels[appsv1.DefaultDeploymentUniqueLabelKey] == hash }
	pods := slices.DeleteFunc(db.podsOf(d.Namespace, d.Spec.Selector), func(p *corev1.Pod) bool { return metav1.GetControllerOfNoCopy(p) == nil })
	s := appsv1.DeploymentStatus{Replicas: int32(len(pods)), UpdatedReplicas: count(pods, current), ReadyReplicas: count(pods, podReady), AvailableReplicas: count(pods, podReady)}
	for range want - s.UpdatedReplicas {
		p := &corev1.Pod{ObjectMeta: named(d.Namespace, fmt.Sprint(set.Name, "-", db.revision)), Spec: set.Spec.Template.Spec, Status: corev1.PodStatus{Phase: corev1.PodPending}}
		p.Labels, p.OwnerReferences = set.Spec.Template.Labels, []metav1.OwnerReference{*metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("ReplicaSet"))}
		p.Annotations = set.Spec.Template.Annotations
		db.put("pods", p)
	}
	if i := slices.IndexFunc(pods, func(p *corev1.Pod) bool {
		return (!current(p) || s.UpdatedReplicas > want) && (!podReady(p) || s.ReadyReplicas > want)
	}); i >= 0 {
		db.terminate(pods[i])
	}
	if !reflect.DeepEqual(s, d.Status) {
		d = d.DeepCopy()
		d.Status = s
		db.put("deployments", d)
	}
}

// withTrust mounts the cluster's CA, as the admission of service accounts does.
func withTrust(pod corev1.PodSpec) corev1.PodSpec {
	trust := []corev1.VolumeProjection{{ConfigMap: &corev1.ConfigMapProjection{LocalObjectReference: corev1.LocalObjectReference{Name: caConfigMap}}}}
	pod.Volumes = append(slices.Clone(pod.Volumes), corev1.Volume{VolumeSource: corev1.VolumeSource{Projected: &corev1.ProjectedVolumeSource{Sources: trust}}})
	return pod
}

// schedule gives each Pending pod the node with the fewest pods among those whose taints it tolerates.
func (db *database) schedule() {
	load := map[string]int{}
	pending := list(db, "pods", "", func(p *corev1.Pod) bool {
		load[p.Spec.NodeName]++
		return p.Spec.NodeName == ""
	})
	nodes := list(db, "nodes", "", func(n *corev1.Node) bool { return len(pending) > 0 && nodeReady(n) && !n.Spec.Unschedulable })
	for _, p := range pending {
		bound, least := *p, math.MaxInt
		if bound.Spec.SchedulingGates = nil; db.isHeld(p, QueueLabel) {
			if bound.Spec.SchedulingGates = []corev1.PodSchedulingGate{{Name: QueueLabel}}; len(p.Spec.SchedulingGates) == 0 {
				db.put("pods", &bound)
			}
			continue
		}
		pinned := p.Labels[pinnedLabel]
		for _, n := range nodes {
			if (pinned == "" || pinned == n.Name) && load[n.Name] < least && !slices.ContainsFunc(n.Spec.Taints, func(taint corev1.Taint) bool {
				return !slices.ContainsFunc(p.Spec.Tolerations, func(t corev1.Toleration) bool { return t.Key == "" || t.Key == taint.Key })
			}) {
				bound.Spec.NodeName, least = n.Name, load[n.Name]
			}
		}
		if load[bound.Spec.NodeName]++; bound.Spec.NodeName != "" {
			bound.Status.Conditions = nil
			db.put("pods", &bound)
		} else if len(p.Status.Conditions) == 0 {
			bound.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: corev1.PodReasonUnschedulable}}
			db.put("pods", &bound)
		}
	}
}
