// Package teardown deletes the load balancers and volumes that a cluster created in a cloud, before its hosts are deleted.
package teardown

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// releaseTime is how long controllers may take to delete what they made in a cloud.
const releaseTime = 5 * time.Minute

// provisionedBy is on volumes that a driver made for a claim (Kubernetes, "Well-Known Labels,
// Annotations and Taints").
const provisionedBy = "pv.kubernetes.io/provisioned-by"

// Release has the cluster delete what it made in a cloud and what would outlive its hosts: the load
// balancers of Services, and the volumes that drivers made for claims, with the pods that use them.
// Volumes whose policy is Retain stay, and to is told of each. It returns when the controllers have done it. Load
// balancers that are there still are an error, since they hold the network; volumes hold none, and to is told of them.
func Release(ctx context.Context, api kubernetes.Interface, to event.Sink) error {
	warn := func(text string) {
		to.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: "hosts", Text: text})
	}
	err := health.Wait(ctx, []health.Condition{{
		Name: "cloud load balancers and volumes deleted", Timeout: releaseTime, Every: time.Second,
		Check: func(ctx context.Context) error {
			err := releaseRound(ctx, api)
			if err != nil {
				err = errors.Join(err, dismissWebhooks(ctx, api, err, warn))
			}
			return err
		},
	}}, "hosts", to)
	if left, ok := errors.AsType[*leftError](err); ok && len(left.services) == 0 {
		for _, v := range left.volumes {
			warn(fmt.Sprintf("%s still exists: the cluster did not delete it within %s; %s", v, timescale.Of(ctx, releaseTime), remedy.Do("delete it in the cloud")))
		}
		err = nil
	}
	if err != nil {
		return err
	}
	return tellRetained(ctx, api, warn)
}

// leftError names what the cluster has not deleted yet.
type leftError struct{ services, volumes []string }

func (e *leftError) Error() string {
	return "still present: " + strings.Join(slices.Concat(e.services, e.volumes), ", ")
}

// dismissWebhooks deletes the configurations of webhooks that keep the cluster from its end: refused says that one could not
// be called, or nobody answers for them. What they are for ends with the cluster.
func dismissWebhooks(ctx context.Context, api kubernetes.Interface, refused error, warn func(string)) error {
	var resources []schema.GroupResource
	for _, r := range released {
		resources = append(resources, schema.ParseGroupResource(r))
	}
	found, err := kube.FailedWebhooks(ctx, api, resources, refused)
	if err == nil && len(found) == 0 {
		found, err = kube.DeadWebhooks(ctx, api, resources)
	}
	if err != nil {
		return err
	}
	for _, w := range found {
		err := w.Dismiss(ctx, api)
		switch {
		case apierrors.IsNotFound(err): // it went with another webhook of the same object
		case err != nil:
			return fmt.Errorf("cannot delete %s %s: %w", w.Kind, w.Configuration, err)
		default:
			warn(fmt.Sprintf("deleted %s %q because its webhook %s would block the teardown; the webhook's backend (%s) is unavailable: %s",
				w.Kind, w.Configuration, w.Name, w.Server, w.Fault))
		}
	}
	return nil
}

// released are the resources that we, the nodes and controllers change while a cluster deletes what it made.
var released = []string{
	"nodes", "pods", "pods/status", "services", "services/status", "statefulsets.apps", "persistentvolumeclaims",
	"persistentvolumes", "persistentvolumes/status", "volumeattachments.storage.k8s.io", "leases.coordination.k8s.io",
}

// tellRetained names the volumes that stay where they are, for nobody can ask the cluster any more.
func tellRetained(ctx context.Context, api kubernetes.Interface, warn func(string)) error {
	list, err := api.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("cannot list the volumes: %w", err)
	}
	for _, v := range list.Items {
		if v.Annotations[provisionedBy] != "" && v.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRetain {
			warn(titleOf(v) + " is kept: its reclaim policy is Retain")
		}
	}
	return nil
}

// titleOf is a volume with its id in the cloud.
func titleOf(v corev1.PersistentVolume) string {
	if v.Spec.CSI == nil {
		return "volume " + v.Name
	}
	return "volume " + v.Name + " (" + v.Spec.CSI.VolumeHandle + ")"
}

// releaseRound asks for the deletion of what is there still; nil when nothing is. Before that it ends what would make
// volumes again: no node takes new pods, and StatefulSets want none.
func releaseRound(ctx context.Context, api kubernetes.Interface) error {
	nodes, err := api.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("cannot list the nodes: %w", err)
	}
	dead := map[string]bool{}
	for _, n := range nodes.Items {
		dead[n.Name] = kube.NodeReady(&n) != nil
		if n.Spec.Unschedulable {
			continue
		}
		if err := kube.Cordon(ctx, api, n.Name); err != nil {
			return err
		}
	}
	if err := emptySets(ctx, api); err != nil {
		return err
	}
	services, err := releaseServices(ctx, api)
	if err != nil {
		return err
	}
	volumes, err := releaseVolumes(ctx, api, dead)
	if err != nil {
		return err
	}
	if len(services)+len(volumes) > 0 {
		return &leftError{services, volumes}
	}
	return nil
}

// emptySets takes the pods from StatefulSets that make claims: for each pod that is deleted they make another claim, and
// many classes a volume at once. The sets stay: whoever keeps the cluster after all scales them again.
func emptySets(ctx context.Context, api kubernetes.Interface) error {
	list, err := api.AppsV1().StatefulSets("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("cannot list the StatefulSets: %w", err)
	}
	for _, s := range list.Items {
		if len(s.Spec.VolumeClaimTemplates) == 0 || s.Spec.Replicas != nil && *s.Spec.Replicas == 0 {
			continue
		}
		_, err := api.AppsV1().StatefulSets(s.Namespace).Patch(ctx, s.Name, types.MergePatchType, []byte(`{"spec":{"replicas":0}}`), metav1.PatchOptions{FieldManager: kube.FieldManager})
		if err := kube.Deleted(err); err != nil {
			return fmt.Errorf("cannot scale StatefulSet %s/%s to 0: %w", s.Namespace, s.Name, err)
		}
	}
	return nil
}

// releaseServices deletes the Services that have a load balancer. Each is held by its finalizer until
// the cloud's controller has deleted the load balancer.
func releaseServices(ctx context.Context, api kubernetes.Interface) (left []string, err error) {
	list, err := api.CoreV1().Services("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list the Services: %w", err)
	}
	for _, s := range list.Items {
		if s.Spec.Type != corev1.ServiceTypeLoadBalancer {
			continue
		}
		left = append(left, "Service "+s.Namespace+"/"+s.Name)
		if s.DeletionTimestamp == nil {
			if err := kube.Deleted(api.CoreV1().Services(s.Namespace).Delete(ctx, s.Name, kube.Only(s.UID))); err != nil {
				return nil, fmt.Errorf("cannot delete Service %s/%s: %w", s.Namespace, s.Name, err)
			}
		}
	}
	return left, nil
}

// releaseVolumes deletes the claims of volumes that go with their claim. Nodes that are dead end no pods.
func releaseVolumes(ctx context.Context, api kubernetes.Interface, dead map[string]bool) (left []string, err error) {
	list, err := api.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list the volumes: %w", err)
	}
	for _, v := range list.Items {
		if v.Annotations[provisionedBy] == "" || v.Spec.PersistentVolumeReclaimPolicy != corev1.PersistentVolumeReclaimDelete {
			continue
		}
		left = append(left, titleOf(v))
		if c := v.Spec.ClaimRef; c != nil {
			if err := releaseClaim(ctx, api, *c, dead); err != nil {
				return nil, fmt.Errorf("cannot delete PersistentVolumeClaim %s/%s: %w", c.Namespace, c.Name, err)
			}
		}
	}
	return left, nil
}

// releaseClaim deletes a claim, and the pods that keep it from going.
func releaseClaim(ctx context.Context, api kubernetes.Interface, claim corev1.ObjectReference, dead map[string]bool) error {
	pods, err := kube.ClaimUsers(ctx, api, claim)
	if err != nil {
		return err
	}
	errs := []error{kube.Deleted(api.CoreV1().PersistentVolumeClaims(claim.Namespace).Delete(ctx, claim.Name, kube.Only(claim.UID)))}
	for _, p := range pods {
		if p.DeletionTimestamp == nil {
			errs = append(errs, kube.Deleted(api.CoreV1().Pods(p.Namespace).Delete(ctx, p.Name, kube.Only(p.UID))))
		}
		if dead[p.Spec.NodeName] {
			errs = append(errs, kube.OutOfService(ctx, api, p.Spec.NodeName))
		}
	}
	return errors.Join(errs...)
}

// Outliving lists what a cluster has made in a cloud and what would be there without it, for people: the
// load balancers of Services with their addresses, and the volumes that drivers made for claims with their ids.
func Outliving(ctx context.Context, api kubernetes.Interface) ([]string, error) {
	services, err := api.CoreV1().Services("").List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list the Services: %w", err)
	}
	volumes, err := api.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list the volumes: %w", err)
	}
	var out []string
	for _, s := range services.Items {
		var at []string
		for _, in := range s.Status.LoadBalancer.Ingress {
			at = append(at, in.Hostname+in.IP) // it has one of them
		}
		if s.Spec.Type == corev1.ServiceTypeLoadBalancer && len(at) > 0 {
			out = append(out, fmt.Sprintf("load balancer %s of Service %s/%s", strings.Join(at, ", "), s.Namespace, s.Name))
		}
	}
	for _, v := range volumes.Items {
		if v.Annotations[provisionedBy] == "" {
			continue
		}
		text := titleOf(v)
		if c := v.Spec.ClaimRef; c != nil {
			text += " of claim " + c.Namespace + "/" + c.Name
		}
		out = append(out, text)
	}
	return out, nil
}
