package disruption

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"clusterctl/phases/clients/kube"
	"clusterctl/provision/fanout"
	"clusterctl/provision/timescale"
)

// Workload identifies the controller of pods that run until they are deleted.
type Workload struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Namespace  string `json:"namespace"`
	Name       string `json:"name"`
}

func (w Workload) String() string { return w.Kind + " " + w.Namespace + "/" + w.Name }

// Target returns the name of the workload in a value of --skip-check.
func (w Workload) Target() string { return w.Namespace + "/" + w.Name }

// Compare orders workloads by kind, namespace and name.
func (w Workload) Compare(other Workload) int { return strings.Compare(w.String(), other.String()) }

func (w Workload) is(kind string) bool { return w.APIVersion == "apps/v1" && w.Kind == kind }

// builtIn reports whether the workload is of a kind that always has a selector.
func (w Workload) builtIn() bool { return w.APIVersion == "apps/v1" || w.APIVersion == "v1" }

// stateless reports whether the replicas are interchangeable. Those of other workloads may form a quorum.
func (w Workload) stateless() bool {
	return w.is("Deployment") || w.is("ReplicaSet") || w.Kind == "ReplicationController"
}

// stateful reports whether the workload is a StatefulSet or a custom resource.
func (w Workload) stateful() bool { return !w.stateless() && !w.is("DaemonSet") }

// workloadOf returns a pod's workload. Static pods, bare pods and pods that run to completion have none.
func workloadOf(p *corev1.Pod) (Workload, bool) {
	if metav1.GetControllerOfNoCopy(p) == nil || kube.NodeOwned(p) || kube.RunsToCompletion(p) {
		return Workload{}, false
	}
	return OwnerOf(p), true
}

// OwnerOf returns the object by which users know a pod: its Deployment or other controller, or else the pod itself.
func OwnerOf(p *corev1.Pod) Workload {
	if name := kube.DeploymentOf(p); name != "" {
		return Workload{APIVersion: "apps/v1", Kind: "Deployment", Namespace: p.Namespace, Name: name}
	}
	owner := metav1.GetControllerOfNoCopy(p)
	if owner == nil {
		return Workload{APIVersion: "v1", Kind: "Pod", Namespace: p.Namespace, Name: p.Name}
	}
	return Workload{APIVersion: owner.APIVersion, Kind: owner.Kind, Namespace: p.Namespace, Name: owner.Name}
}

// replicas are the current pods of a workload.
type replicas struct {
	Workload
	pods []corev1.Pod
	most int // the most ready pods that the workload can have now; 0 if it was deleted

	// ignoreScale is set if the workload's scale subresource does not describe its pods: the selector misses some of
	// them, or a replica consists of several pods.
	ignoreScale bool
	selector    string // for the pods; empty if the workload has none
	observed    int    // the status.replicas of the scale subresource

	budget *budget // see readBudgets
}

func (r replicas) ready(counts func(*corev1.Pod) bool) (n int) {
	for i := range r.pods {
		if kube.PodReady(&r.pods[i]) && counts(&r.pods[i]) {
			n++
		}
	}
	return n
}

func anyPod(*corev1.Pod) bool { return true }

// unlimited is the scale of a workload whose kind has no known replica field.
const unlimited = 1 << 30

// parallel is the number of concurrent requests for the workloads of a node.
const parallel = 8

// ownerTimeout keeps a workload whose conversion webhook or API hangs from using up the time of the others.
const ownerTimeout = 10 * time.Second

// readReplicas reads the scale and the pods of workloads. For a DaemonSet, only its pod on the given node counts. The
// workloads of a namespace that have no selector share one list. So does a workload that cannot be read: only its pods count.
func readReplicas(ctx context.Context, api *kube.Client, all []replicas, node string) error {
	type query struct{ namespace, labels, fields string }
	deleted := make([]bool, len(all))
	err := fanout.Each(ctx, parallel, all, func(i int, _ replicas) error {
		limited, cancel := timescale.WithTimeout(ctx, ownerTimeout)
		defer cancel()
		err := all[i].readScale(limited, api)
		if deleted[i] = apierrors.IsNotFound(err); err != nil && !deleted[i] {
			all[i].most, all[i].selector = unlimited, ""
		}
		return ctx.Err()
	})
	if err != nil {
		return err
	}
	queries := map[query]map[Workload]*replicas{}
	for i := range all {
		r := &all[i]
		if r.pods = nil; deleted[i] {
			continue
		}
		q := query{namespace: r.Namespace, labels: r.selector}
		if r.is("DaemonSet") {
			q.fields = kube.OnNode(node)
		}
		if queries[q] == nil {
			queries[q] = map[Workload]*replicas{}
		}
		queries[q][r.Workload] = r
	}
	return fanout.Each(ctx, parallel, slices.Collect(maps.Keys(queries)), func(_ int, q query) error {
		err := kube.EachPod(ctx, api, q.namespace, metav1.ListOptions{LabelSelector: q.labels, FieldSelector: q.fields}, func(p *corev1.Pod) {
			w, _ := workloadOf(p)
			if r := queries[q][w]; r != nil && !w.is("DaemonSet") {
				r.pods = append(r.pods, *p)
			} else if r != nil && p.Spec.NodeName == node {
				r.pods, r.most = append(r.pods, *p), 1
			}
		})
		if err != nil {
			return fmt.Errorf("cannot list pods in namespace %s: %w", q.namespace, err)
		}
		return nil
	})
}

// readScale reads a workload's pod selector and its number of replicas. For a DaemonSet, the number is 1 if any node
// still lacks its pod.
func (r *replicas) readScale(ctx context.Context, api *kube.Client) error {
	apps, get := api.AppsV1(), metav1.GetOptions{}
	scaled := func(selector *metav1.LabelSelector, replicas *int32) error {
		parsed, err := metav1.LabelSelectorAsSelector(selector)
		if err == nil {
			r.most, r.selector = int(ptr.Deref(replicas, 1)), parsed.String()
		}
		return err
	}
	switch {
	case r.is("Deployment"):
		d, err := apps.Deployments(r.Namespace).Get(ctx, r.Name, get)
		if err != nil {
			return err
		}
		return scaled(d.Spec.Selector, d.Spec.Replicas)
	case r.is("ReplicaSet"):
		s, err := apps.ReplicaSets(r.Namespace).Get(ctx, r.Name, get)
		if err != nil {
			return err
		}
		return scaled(s.Spec.Selector, s.Spec.Replicas)
	case r.is("StatefulSet"):
		s, err := apps.StatefulSets(r.Namespace).Get(ctx, r.Name, get)
		if err != nil {
			return err
		}
		return scaled(s.Spec.Selector, s.Spec.Replicas)
	case r.is("DaemonSet"):
		d, err := apps.DaemonSets(r.Namespace).Get(ctx, r.Name, get)
		if err != nil {
			return err
		}
		return scaled(d.Spec.Selector, new(min(1, max(0, d.Status.DesiredNumberScheduled-d.Status.CurrentNumberScheduled))))
	case r.readScaleSubresource(ctx, api):
		return nil
	}
	found, err := api.Select(ctx, kube.Selection{APIVersion: r.APIVersion, Kind: r.Kind, Namespace: r.Namespace, Name: r.Name})
	if len(found) > 0 {
		r.most = unlimited
	}
	return kube.IgnoreUnknownKind(err)
}

// readScaleSubresource reports whether the workload has a scale that can be used. The selector must match the pods that
// are already known. Every error counts as no scale, which can only make the wait longer: the API server also fails
// this request if the object omits its replica field.
func (r *replicas) readScaleSubresource(ctx context.Context, api *kube.Client) bool {
	if r.ignoreScale {
		return false
	}
	scale, err := api.Scale(ctx, r.APIVersion, r.Kind, r.Namespace, r.Name)
	if err != nil {
		return false
	}
	selector, err := labels.Parse(scale.Status.Selector)
	if err != nil || slices.ContainsFunc(r.pods, func(p corev1.Pod) bool { return !selector.Matches(labels.Set(p.Labels)) }) {
		r.ignoreScale = true
		return false
	}
	r.selector, r.most, r.observed = selector.String(), int(scale.Spec.Replicas), int(scale.Status.Replicas)
	return true
}

// readNode returns the pods on a node, and the replicas of their workloads.
func readNode(ctx context.Context, api *kube.Client, node string) ([]corev1.Pod, []replicas, error) {
	pods, err := kube.NodePods(ctx, api, node)
	if err != nil {
		return nil, nil, err
	}
	var all []replicas
	for _, p := range pods {
		w, ok := workloadOf(&p)
		if !ok {
			continue
		}
		i := slices.IndexFunc(all, func(r replicas) bool { return r.Workload == w })
		if i < 0 {
			i, all = len(all), append(all, replicas{Workload: w})
		}
		all[i].pods = append(all[i].pods, p)
	}
	if err := readReplicas(ctx, api, all, node); err != nil {
		return nil, nil, err
	}
	for i, r := range all {
		if r.selector == "" && r.ready(anyPod) > max(r.most, r.observed) {
			all[i].ignoreScale = true
		}
	}
	return pods, all, nil
}
