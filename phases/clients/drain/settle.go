package drain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"

	"clusterctl/phases/clients/kube"
	"clusterctl/provision/event"
)

// Settle ends the surges that a drain has left on a node, or on all nodes if node is empty. It evicts a detached pod whose
// Deployment is complete without it, unless its budget forbids an extra replica, and returns any other to its ReplicaSet.
// It never removes the last ready pod, and calls settled for each pod that it is done with. s may be nil.
func (s *Surge) Settle(ctx context.Context, api kubernetes.Interface, node string, settled func(*corev1.Pod)) error {
	pods, err := kube.DetachedPods(ctx, api, node)
	if err != nil || len(pods) == 0 {
		return err
	}
	budgets, err := Budgets(ctx, api)
	if err != nil {
		return err
	}
	for i := range pods {
		failed := s.settle(ctx, api, &pods[i], budgets)
		if err = errors.Join(err, failed); failed == nil {
			settled(&pods[i])
		}
	}
	return err
}

// NoteSettled returns a function for Settle that reports each pod.
func NoteSettled(phase string, to event.Sink) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		to.Emit(event.Event{Time: time.Now(), Kind: event.Note, Phase: phase, Host: p.Spec.NodeName,
			Text: fmt.Sprintf("pod %s/%s no longer runs in addition to the replicas of its Deployment", p.Namespace, p.Name)})
	}
}

func (s *Surge) settle(ctx context.Context, api kubernetes.Interface, p *corev1.Pod, budgets []policyv1.PodDisruptionBudget) error {
	if kube.Ownerless(p) {
		return kube.RestoreHash(ctx, api, p)
	}
	d, err := readDeployment(ctx, api, p)
	if err != nil {
		return err
	}
	if verdict, _ := s.judge(p, budgets, 1); verdict.Forbids() && ready(*p) {
		if returned, err := reattach(ctx, api, p); returned || err != nil {
			return err
		}
	}
	if d.complete() || !ready(*p) {
		if refusal, err := evict(ctx, api, *p, 0); err != nil || refusal.text == "" || refusal.obstacle == Shutdown {
			return err
		}
	}
	if returned, err := reattach(ctx, api, p); returned || err != nil {
		return err
	}
	return fmt.Errorf("pod %s/%s keeps running until all replicas of Deployment %s are ready", p.Namespace, p.Name, kube.DeploymentOf(p))
}

// reattach returns a detached pod to its ReplicaSet, unless a rollout has retired that, which would delete the pod.
func reattach(ctx context.Context, api kubernetes.Interface, p *corev1.Pod) (returned bool, err error) {
	set, err := previousReplicaSet(ctx, api, p)
	if set == nil || ptr.Deref(set.Spec.Replicas, 1) == 0 {
		return false, err
	}
	return true, kube.Reattach(ctx, api, p, set)
}

// previousReplicaSet returns the ReplicaSet that a detached pod has left, or nil if that was deleted.
func previousReplicaSet(ctx context.Context, api kubernetes.Interface, p *corev1.Pod) (*appsv1.ReplicaSet, error) {
	set, err := api.AppsV1().ReplicaSets(p.Namespace).Get(ctx, kube.PreviousReplicaSet(p), metav1.GetOptions{})
	if err != nil {
		return nil, kube.Deleted(err)
	}
	return set, nil
}

// deployment is a Deployment with the pods that its ReplicaSets count. The zero value is one that was deleted.
type deployment struct {
	*appsv1.Deployment
	pods []corev1.Pod
}

// readDeployment reads the Deployment of a pod.
func readDeployment(ctx context.Context, api kubernetes.Interface, of *corev1.Pod) (deployment, error) {
	name := kube.DeploymentOf(of)
	found, err := api.AppsV1().Deployments(of.Namespace).Get(ctx, name, metav1.GetOptions{})
	if err != nil {
		return deployment{}, kube.Deleted(err)
	}
	d := deployment{Deployment: found}
	err = kube.EachPod(ctx, api, of.Namespace, metav1.ListOptions{LabelSelector: selectorText(found.Spec.Selector)}, func(p *corev1.Pod) {
		if kube.DeploymentOf(p) == name && !kube.Detached(p) && p.DeletionTimestamp == nil && !kube.PodEnded(p) {
			d.pods = append(d.pods, *p)
		}
	})
	return d, err
}

func (d deployment) wanted() int {
	if d.Deployment == nil {
		return 0
	}
	return int(ptr.Deref(d.Spec.Replicas, 1))
}

// available reports whether a pod has been ready for the Deployment's minReadySeconds.
func (d deployment) available(p corev1.Pod) bool {
	least := time.Duration(d.Spec.MinReadySeconds) * time.Second
	return ready(p) && (least == 0 || slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && time.Since(c.LastTransitionTime.Time) >= least
	}))
}

// unavailable returns the pods that are not available.
func (d deployment) unavailable() []corev1.Pod {
	return slices.DeleteFunc(slices.Clone(d.pods), d.available)
}

// missing returns how many available replicas the Deployment lacks without a detached pod.
func (d deployment) missing() int { return d.wanted() - len(d.pods) + len(d.unavailable()) }

func (d deployment) complete() bool { return d.missing() <= 0 }

// oldMayGoFirst reports whether a rolling update would remove a detached pod before its replacement is available
// (Kubernetes, pkg/controller/deployment: reconcileOldReplicaSets).
func (d deployment) oldMayGoFirst() bool {
	rolling := d.Spec.Strategy.RollingUpdate
	return rolling != nil && d.missing() <= scaled(rolling.MaxUnavailable, d.wanted())
}

// newest returns the pod that is most likely the replacement, or nil.
func newest(pods []corev1.Pod) *corev1.Pod {
	if len(pods) == 0 {
		return nil
	}
	return new(slices.MaxFunc(pods, func(a, b corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) }))
}
