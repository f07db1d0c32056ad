package triage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"

	"clusterctl/phases/clients/kube"
)

// Objects are what is judged: of one namespace or of all, and what has none.
type Objects struct {
	Workloads []Workload
	Pods      []corev1.Pod // sorted by namespace
	Services  []corev1.Service
	Ingresses []networkingv1.Ingress
	Claims    []corev1.PersistentVolumeClaim
	Classes   []storagev1.StorageClass
	Nodes     []corev1.Node
}

// Workload is an object that has pods made.
type Workload struct {
	Kind            string // as in kinds
	Namespace, Name string
	Selector        *metav1.LabelSelector // of its pods
	Template        corev1.PodTemplateSpec
	Wanted          int32  // pods
	Refused         string // why there are not as many, where its status says so
	RefusedSince    time.Time
	Paused          bool   // a deployment that begins no rollout: it has pods only of an earlier one
	Unseen          bool   // its controller has not looked at it since it was changed
	Done            bool   // a job that has completed
	Failed          string // why a job was given up
}

// ref is the workload as an argument of kubectl.
func (w Workload) ref() string { return w.Kind + "/" + w.Name }

// read reads the objects of a namespace, or of all of them. It keeps what trim leaves of each pod and pod template.
func read(ctx context.Context, api kubernetes.Interface, namespace string, trim func(*metav1.ObjectMeta, *corev1.PodSpec)) (out Objects, err error) {
	add := func(w Workload) {
		trim(&w.Template.ObjectMeta, &w.Template.Spec)
		out.Workloads = append(out.Workloads, w)
	}
	r := &reader{}
	each(ctx, r, "pods", api.CoreV1().Pods(namespace).List, func(p *corev1.Pod) {
		trim(&p.ObjectMeta, &p.Spec)
		keep(&out.Pods)(p)
	})
	each(ctx, r, "services", api.CoreV1().Services(namespace).List, keep(&out.Services))
	each(ctx, r, "ingresses", api.NetworkingV1().Ingresses(namespace).List, keep(&out.Ingresses))
	each(ctx, r, "PVCs", api.CoreV1().PersistentVolumeClaims(namespace).List, keep(&out.Claims))
	each(ctx, r, "storage classes", api.StorageV1().StorageClasses().List, keep(&out.Classes))
	each(ctx, r, "nodes", api.CoreV1().Nodes().List, keep(&out.Nodes))
	each(ctx, r, "deployments", api.AppsV1().Deployments(namespace).List, func(d *appsv1.Deployment) { add(ofDeployment(*d)) })
	each(ctx, r, "stateful sets", api.AppsV1().StatefulSets(namespace).List, func(s *appsv1.StatefulSet) {
		add(Workload{
			Kind: "statefulset", Namespace: s.Namespace, Name: s.Name,
			Selector: s.Spec.Selector, Template: s.Spec.Template,
			Wanted: ptr.Deref(s.Spec.Replicas, 1), Unseen: s.Status.ObservedGeneration < s.Generation,
		})
	})
	each(ctx, r, "daemon sets", api.AppsV1().DaemonSets(namespace).List, func(d *appsv1.DaemonSet) {
		add(Workload{
			Kind: "daemonset", Namespace: d.Namespace, Name: d.Name,
			Selector: d.Spec.Selector, Template: d.Spec.Template,
			Wanted: d.Status.DesiredNumberScheduled, Unseen: d.Status.ObservedGeneration < d.Generation,
		})
	})
	each(ctx, r, "jobs", api.BatchV1().Jobs(namespace).List, func(j *batchv1.Job) { add(ofJob(*j)) })
	slices.SortStableFunc(out.Pods, func(a, b corev1.Pod) int { return cmp.Compare(a.Namespace, b.Namespace) })
	return out, r.err
}

// reader reads lists until one cannot be read.
type reader struct{ err error }

func each[Item, List runtime.Object](ctx context.Context, r *reader, what string, list func(context.Context, metav1.ListOptions) (List, error), visit func(Item)) {
	if r.err != nil {
		return
	}
	if err := kube.Each(ctx, list, metav1.ListOptions{}, visit); err != nil {
		r.err = fmt.Errorf("cannot list %s: %w", what, err)
	}
}

// keep returns a function that appends objects to a list, without their managed fields.
func keep[T any](list *[]T) func(*T) {
	return func(o *T) {
		any(o).(metav1.Object).SetManagedFields(nil)
		*list = append(*list, *o)
	}
}

// podsIn returns the pods of a namespace.
func (o Objects) podsIn(namespace string) []corev1.Pod {
	from := sort.Search(len(o.Pods), func(i int) bool { return o.Pods[i].Namespace >= namespace })
	return o.Pods[from:sort.Search(len(o.Pods), func(i int) bool { return o.Pods[i].Namespace > namespace })]
}

func ofDeployment(d appsv1.Deployment) Workload {
	out := Workload{
		Kind: "deployment", Namespace: d.Namespace, Name: d.Name, Selector: d.Spec.Selector, Template: d.Spec.Template,
		Wanted: ptr.Deref(d.Spec.Replicas, 1), Paused: d.Spec.Paused, Unseen: d.Status.ObservedGeneration < d.Generation,
	}
	for _, c := range d.Status.Conditions {
		if c.Type == appsv1.DeploymentReplicaFailure && c.Status == corev1.ConditionTrue {
			out.Refused, out.RefusedSince = c.Message, c.LastTransitionTime.Time
		}
	}
	return out
}

func ofJob(j batchv1.Job) Workload {
	out := Workload{
		Kind: "job", Namespace: j.Namespace, Name: j.Name, Selector: j.Spec.Selector, Template: j.Spec.Template,
		Wanted: ptr.Deref(j.Spec.Parallelism, 1),
	}
	if j.Spec.Completions != nil {
		out.Wanted = min(out.Wanted, *j.Spec.Completions-j.Status.Succeeded)
	}
	if ptr.Deref(j.Spec.Suspend, false) {
		out.Wanted = 0
	}
	for _, c := range j.Status.Conditions {
		switch {
		case c.Status != corev1.ConditionTrue:
		case c.Type == batchv1.JobComplete:
			out.Done = true
		case c.Type == batchv1.JobFailed:
			out.Failed = c.Message
		}
	}
	return out
}

// selected returns all pods of a workload, also those that have ended or are about to.
func (o Objects) selected(w Workload) (out []corev1.Pod) {
	selector, err := metav1.LabelSelectorAsSelector(w.Selector)
	if err != nil {
		return nil // the API takes no workload with a selector that is none
	}
	for _, p := range o.podsIn(w.Namespace) {
		if selector.Matches(labels.Set(p.Labels)) {
			out = append(out, p)
		}
	}
	return out
}

// podsOf returns the pods of a workload that are to run; of a job that has none, those that failed.
func (o Objects) podsOf(w Workload) []corev1.Pod {
	if w.Done {
		return nil
	}
	var out, failed []corev1.Pod
	for _, p := range o.selected(w) {
		switch {
		case active(p):
			out = append(out, p)
		case w.Kind == "job" && p.Status.Phase == corev1.PodFailed:
			failed = append(failed, p)
		}
	}
	if len(out) == 0 {
		return failed
	}
	return out
}

// active reports whether a pod has not ended, and is not about to.
func active(p corev1.Pod) bool {
	return p.DeletionTimestamp == nil && p.Status.Phase != corev1.PodSucceeded && p.Status.Phase != corev1.PodFailed
}

// selects reports whether a Service is for pods with these labels. One without a selector is for none: somebody writes
// its endpoints.
func selects(s corev1.Service, of map[string]string) bool {
	return len(s.Spec.Selector) > 0 && labels.ValidatedSetSelector(s.Spec.Selector).Matches(labels.Set(of))
}

// names returns the names of the objects of a kind.
func (o Objects) names(kind string) []string {
	var out []string
	switch kind {
	case "pod":
		out = namesOf(o.Pods)
	case "service":
		out = namesOf(o.Services)
	case "ingress":
		out = namesOf(o.Ingresses)
	}
	for _, w := range o.Workloads {
		if w.Kind == kind {
			out = append(out, w.Name)
		}
	}
	return out
}

func namesOf[T any, P interface {
	*T
	GetName() string
}](objects []T) []string {
	var out []string
	for i := range objects {
		out = append(out, P(&objects[i]).GetName())
	}
	return out
}
