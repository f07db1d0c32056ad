package rehearsal

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"clusterctl/phases/backup"
	"clusterctl/phases/backup/replica"
)

// workloadResources lists owners first, so that an observation includes what a reconciled owner has changed.
func workloadResources() []schema.GroupVersionResource {
	apps := appsv1.SchemeGroupVersion.WithResource
	return []schema.GroupVersionResource{apps("deployments"), apps("statefulsets"), apps("daemonsets"), apps("replicasets"),
		corev1.SchemeGroupVersion.WithResource("replicationcontrollers")}
}

func allResources() []schema.GroupVersionResource {
	return append(workloadResources(), appsv1.SchemeGroupVersion.WithResource("controllerrevisions"), corev1.SchemeGroupVersion.WithResource("pods"))
}

// workload summarizes a workload, or one of its revisions or pods.
type workload struct {
	backup.Object
	resource   schema.GroupVersionResource
	owner      types.UID
	active     bool // a workload that has or wants pods
	unobserved bool // its controller has not reconciled its current generation
	onDelete   bool // a new revision does not replace its pods
	livePod    bool // a pod that is neither finished nor terminating
}

type workloads map[types.UID]workload

func observe(ctx context.Context, client dynamic.Interface, resources []schema.GroupVersionResource) (workloads, error) {
	out := workloads{}
	for _, resource := range resources {
		if err := replica.Each(ctx, client.Resource(resource), func(u *unstructured.Unstructured) error {
			out[u.GetUID()] = summarize(u, resource)
			return nil
		}); err != nil {
			return nil, fmt.Errorf("cannot list the %s of the copy: %w", resource.Resource, err)
		}
	}
	return out, nil
}

func summarize(u *unstructured.Unstructured, resource schema.GroupVersionResource) workload {
	wanted, _, _ := unstructured.NestedInt64(u.Object, "spec", "replicas")
	present, _, _ := unstructured.NestedInt64(u.Object, "status", "replicas")
	observed, _, _ := unstructured.NestedInt64(u.Object, "status", "observedGeneration")
	strategy, _, _ := unstructured.NestedString(u.Object, "spec", "updateStrategy", "type")
	phase, _, _ := unstructured.NestedString(u.Object, "status", "phase")
	stays := u.GetDeletionTimestamp() == nil
	w := workload{
		Object: backup.Object{Type: u.GroupVersionKind(), Namespace: u.GetNamespace(), Name: u.GetName()}, resource: resource,
		active:     stays && (wanted+present > 0 || u.GetKind() == "DaemonSet"),
		unobserved: observed < u.GetGeneration(),
		onDelete:   strategy == string(appsv1.OnDeleteStatefulSetStrategyType),
		livePod:    stays && u.GetKind() == "Pod" && phase != string(corev1.PodSucceeded) && phase != string(corev1.PodFailed),
	}
	if owner := metav1.GetControllerOfNoCopy(u); owner != nil {
		w.owner = owner.UID
	}
	return w
}

// top returns the outermost workload that owns an object, or the object itself.
func (all workloads) top(uid types.UID) types.UID {
	for range 2 { // from a pod to its ReplicaSet and Deployment
		if _, known := all[all[uid].owner]; known {
			uid = all[uid].owner
		}
	}
	return uid
}

// restarts returns the workloads that lost a pod or got a new revision. Without kubelets, a rollout stops at its first step.
func restarts(before, after workloads) []Finding {
	reasons := map[types.UID]string{}
	for uid, w := range before {
		if w.livePod && !after[uid].livePod {
			reasons[before.top(uid)] = "its controller deletes pods"
		}
	}
	for uid, w := range after {
		_, existed := before[uid]
		if owner := before[w.owner]; !existed && w.Type.Kind != "Pod" && owner.active && !owner.onDelete {
			reasons[w.owner] = "its controller rolls out a new revision"
		}
	}
	var out []Finding
	for uid, reason := range reasons {
		out = append(out, about(before[uid].Object, WorkloadRestart, reason))
	}
	slices.SortFunc(out, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	return out
}
