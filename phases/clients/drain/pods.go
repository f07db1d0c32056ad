package drain

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"clusterctl/phases/clients/kube"
)

// Moves reports whether a drain of a pod's node would move the pod.
func (o Options) Moves(p *corev1.Pod) bool {
	// The grace period drops to zero when the kubelet has unmounted the volumes. Only finalizers keep the pod after that.
	cleanedUp := p.DeletionTimestamp == nil || p.DeletionGracePeriodSeconds != nil && *p.DeletionGracePeriodSeconds == 0
	switch {
	case kube.StaticPod(p), kube.VolumeHelperPod(p), cleanedUp && kube.PodEnded(p):
		return false
	case o.Only != nil:
		return o.Only(p)
	}
	return !kube.DaemonPod(p)
}

// leaving lists the pods of a node that a drain moves.
func (o Options) leaving(ctx context.Context, api kubernetes.Interface, node string) ([]corev1.Pod, error) {
	pods, err := kube.NodePods(ctx, api, node)
	return slices.DeleteFunc(pods, func(p corev1.Pod) bool { return !o.Moves(&p) }), err
}

// podID distinguishes a pod from a replacement with the same name.
type podID struct {
	namespace, name string
	uid             types.UID
}

func idOf(p *corev1.Pod) podID { return podID{p.Namespace, p.Name, p.UID} }

// remaining lists the pods that the drain still has to move: those that were on the node when it was first listed after
// the cordon. Evicting later pods could go on forever, because their replacements can arrive in the same way.
//
// The exception is a pod that the scheduler was already binding at the cordon. It looks like a pod whose template sets
// nodeName, so the drain accepts one such pod from each controller.
func (d *drainer) remaining(ctx context.Context) ([]corev1.Pod, error) {
	pods, err := d.leaving(ctx, d.api, d.node)
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.moving == nil {
		d.moving = map[podID]bool{}
		for i := range pods {
			d.moving[idOf(&pods[i])] = true
		}
	}
	d.arrived = nil
	return slices.DeleteFunc(pods, func(p corev1.Pod) bool {
		if d.moving[idOf(&p)] {
			return false
		}
		if owner := metav1.GetControllerOfNoCopy(&p); owner != nil && !kube.ToleratesCordon(&p) && !d.lateOwners[owner.UID] {
			d.lateOwners[owner.UID], d.moving[idOf(&p)] = true, true
			return false
		}
		d.arrived = append(d.arrived, p.Namespace+"/"+p.Name)
		return true
	}), nil
}
