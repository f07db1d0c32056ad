package disruption

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	"clusterctl/phases/kube"
	"clusterctl/provision/fanout"
)

// Workload identifies the controller of pods that run until they are deleted.
type Workload struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Namespace  string `json:"namespace"`
	Name       string `json:"name"`
}

func (w Workload) String() string { return w.Kind + " " + w.Namespace + "/" + w.Name }

func (w Workload) is(kind string) bool { return w.APIVersion == "apps/v1" && w.Kind == kind }

// stateless reports whether the replicas are interchangeable. Those of other workloads may form a quorum.
func (w Workload) stateless() bool {
	return w.is("Deployment") || w.is("ReplicaSet") || w.Kind == "ReplicationController"
}

// workloadOf returns a pod's workload. Static pods, bare pods and pods that run to completion have none.
func workloadOf(p *corev1.Pod) (Workload, bool) {
	owner := metav1.GetControllerOf(p)
	if owner == nil || owner.Kind == "Node" || p.Spec.RestartPolicy == corev1.RestartPolicyNever || p.Spec.RestartPolicy == corev1.RestartPolicyOnFailure {
		return Workload{}, false
	}
	w := Workload{APIVersion: owner.APIVersion, Kind: owner.Kind, Namespace: p.Namespace, Name: owner.Name}
	if name, ok := strings.CutSuffix(w.Name, "-"+p.Labels[appsv1.DefaultDeploymentUniqueLabelKey]); ok && w.is("ReplicaSet") {
		w.Kind, w.Name = "Deployment", name
	}
	return w, true
}

// replicas are the current pods of a workload.
type replicas struct {
	Workload
	pods []corev1.Pod
	most int // the most ready pods that the workload can have now; 0 if it was deleted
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

// readReplicas reads a workload's pods. For a DaemonSet, only its pod on the given node counts.
func readReplicas(ctx context.Context, api *kube.Client, w Workload, node string) (replicas, error) {
	out := replicas{Workload: w}
	selector, most, err := readScale(ctx, api, w)
	if apierrors.IsNotFound(err) {
		return out, nil
	}
	if err != nil {
		return out, fmt.Errorf("cannot get %s: %w", w, err)
	}
	var options metav1.ListOptions
	if selector != nil {
		options.LabelSelector = metav1.FormatLabelSelector(selector)
	}
	if w.is("DaemonSet") {
		options.FieldSelector = onNode(node)
	}
	list, err := api.CoreV1().Pods(w.Namespace).List(ctx, options)
	if err != nil {
		return out, fmt.Errorf("cannot list the pods of %s: %w", w, err)
	}
	out.pods = slices.DeleteFunc(list.Items, func(p corev1.Pod) bool {
		of, _ := workloadOf(&p)
		return of != w || w.is("DaemonSet") && p.Spec.NodeName != node
	})
	if out.most = most; w.is("DaemonSet") {
		out.most = min(1, most+len(out.pods))
	}
	return out, nil
}

// readScale returns a workload's pod selector and its number of replicas. For a DaemonSet, the number is that of the
// nodes that still lack its pod.
func readScale(ctx context.Context, api *kube.Client, w Workload) (*metav1.LabelSelector, int, error) {
	apps, get := api.AppsV1(), metav1.GetOptions{}
	scaled := func(selector *metav1.LabelSelector, replicas *int32) (*metav1.LabelSelector, int, error) {
		return selector, int(*cmp.Or(replicas, new(int32(1)))), nil
	}
	switch {
	case w.is("Deployment"):
		d, err := apps.Deployments(w.Namespace).Get(ctx, w.Name, get)
		if err != nil {
			return nil, 0, err
		}
		return scaled(d.Spec.Selector, d.Spec.Replicas)
	case w.is("ReplicaSet"):
		r, err := apps.ReplicaSets(w.Namespace).Get(ctx, w.Name, get)
		if err != nil {
			return nil, 0, err
		}
		return scaled(r.Spec.Selector, r.Spec.Replicas)
	case w.is("StatefulSet"):
		s, err := apps.StatefulSets(w.Namespace).Get(ctx, w.Name, get)
		if err != nil {
			return nil, 0, err
		}
		return scaled(s.Spec.Selector, s.Spec.Replicas)
	case w.is("DaemonSet"):
		d, err := apps.DaemonSets(w.Namespace).Get(ctx, w.Name, get)
		if err != nil {
			return nil, 0, err
		}
		return d.Spec.Selector, int(max(0, d.Status.DesiredNumberScheduled-d.Status.CurrentNumberScheduled)), nil
	}
	found, err := api.Select(ctx, kube.Selection{APIVersion: w.APIVersion, Kind: w.Kind, Namespace: w.Namespace, Name: w.Name})
	if len(found) == 0 {
		return nil, 0, kube.IgnoreUnknownKind(err)
	}
	return nil, unlimited, err
}

func onNode(name string) string { return fields.OneTermEqualSelector("spec.nodeName", name).String() }

// readNode returns the pods on a node, and the replicas of their workloads.
func readNode(ctx context.Context, api *kube.Client, node string) ([]corev1.Pod, []replicas, error) {
	list, err := api.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: onNode(node)})
	if err != nil {
		return nil, nil, fmt.Errorf("cannot list the pods of node %s: %w", node, err)
	}
	pods := slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return p.Spec.NodeName != node })
	var all []replicas
	for i := range pods {
		w, ok := workloadOf(&pods[i])
		if ok && !slices.ContainsFunc(all, func(r replicas) bool { return r.Workload == w }) {
			all = append(all, replicas{Workload: w})
		}
	}
	const parallel = 8
	err = fanout.Each(ctx, parallel, all, func(i int, r replicas) (err error) {
		all[i], err = readReplicas(ctx, api, r.Workload, node)
		return err
	})
	return pods, all, err
}

// Outage is a workload that is down while one node is drained, because all of its ready replicas are there.
type Outage struct {
	Workload
	Node     string
	Replicas int
}

// Outages returns the workloads that are down at some time when the given nodes are drained one after another.
func Outages(ctx context.Context, api *kube.Client, nodes []string) ([]Outage, error) {
	list, err := api.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "status.phase=Running"})
	if err != nil {
		return nil, fmt.Errorf("cannot list pods: %w", err)
	}
	placed := map[Workload][]string{}
	for i := range list.Items {
		if w, ok := workloadOf(&list.Items[i]); ok && !w.is("DaemonSet") && kube.PodReady(&list.Items[i]) {
			placed[w] = append(placed[w], list.Items[i].Spec.NodeName)
		}
	}
	var out []Outage
	for w, on := range placed {
		if slices.Min(on) == slices.Max(on) && slices.Contains(nodes, on[0]) {
			out = append(out, Outage{w, on[0], len(on)})
		}
	}
	slices.SortFunc(out, func(a, b Outage) int { return cmp.Compare(a.String(), b.String()) })
	return out, nil
}
