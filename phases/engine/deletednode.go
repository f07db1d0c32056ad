package engine

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/event"
)

// forcedDetachTimeout exceeds the six minutes after which Kubernetes detaches the volumes of a Node that was deleted.
const forcedDetachTimeout = 8 * time.Minute

// ReleaseNode lets the pods and volumes of a node move to other nodes. The node's machine must have been deleted, or a
// pod could run twice. Call it before a new machine registers under the same name: Kubernetes would start the old pods
// there, and would consider their volumes attached.
func (e *Env) ReleaseNode(ctx context.Context, node, phase string, to event.Sink) error {
	if err := kube.OutOfService(ctx, e.Kube, node); err != nil {
		return err
	}
	pods, err := e.Kube.CoreV1().Pods("").List(ctx, metav1.ListOptions{FieldSelector: fields.OneTermEqualSelector("spec.nodeName", node).String()})
	if err != nil {
		return fmt.Errorf("cannot list the pods of node %s: %w", node, err)
	}
	for _, p := range pods.Items {
		now := metav1.DeleteOptions{GracePeriodSeconds: new(int64(0)), Preconditions: metav1.NewUIDPreconditions(string(p.UID))}
		if err := e.Kube.CoreV1().Pods(p.Namespace).Delete(ctx, p.Name, now); err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
			to.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: phase, Host: node, Text: "cannot delete pod " + p.Namespace + "/" + p.Name, Err: err})
		}
	}
	err = health.Wait(ctx, []health.Condition{{Name: "volumes are detached", Host: node, Timeout: forcedDetachTimeout, Every: time.Second,
		Check: func(ctx context.Context) error {
			attached, err := kube.Attachments(ctx, e.Kube, func(name string) bool { return name == node })
			if attached = slices.DeleteFunc(attached, func(a kube.Attachment) bool { return a.Orphaned }); len(attached) > 0 {
				return &attachedError{attached}
			}
			return err
		},
	}}, phase, to)
	if err != nil && ctx.Err() == nil {
		to.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: phase, Host: node, Text: "stopped waiting for volumes to detach", Err: err})
	}
	return context.Cause(ctx)
}
