package triage

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	resourcehelper "k8s.io/component-helpers/resource"
	"k8s.io/component-helpers/storage/volume"
	"k8s.io/klog/v2"
	"k8s.io/utils/ptr"

	"clusterctl/phases/clients/kube"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// bound: the pods' claims have volumes, or get them when their pod has a node.
func (p *path) bound(ctx context.Context) (string, error) {
	claims := 0
	for _, pod := range p.pods {
		for _, v := range pod.Spec.Volumes {
			name := ""
			switch {
			case v.PersistentVolumeClaim != nil:
				name = v.PersistentVolumeClaim.ClaimName
			case v.Ephemeral != nil:
				name = pod.Name + "-" + v.Name
			default:
				continue
			}
			claims++
			if err := p.claim(ctx, pod, name); err != nil {
				return "", err
			}
		}
	}
	return count(claims, "claim"), nil
}

func (p *path) claim(ctx context.Context, pod corev1.Pod, name string) error {
	i := slices.IndexFunc(p.all.Claims, func(c corev1.PersistentVolumeClaim) bool { return c.Name == name })
	if i < 0 {
		return faultf(itself,
			remedy.Do("list the PVCs").Run("clusterctl", "kubectl", p.Spec, "--", "get", "pvc", "-n", p.Namespace),
			"pod %s is waiting for PVC %q, which does not exist", pod.Name, name)
	}
	c := p.all.Claims[i]
	if c.Status.Phase == corev1.ClaimBound {
		return nil
	}
	if why := p.all.classless(c); why != "" {
		do := remedy.Do("list the storage classes").Run("clusterctl", "kubectl", p.Spec, "--", "get", "storageclasses")
		if c.Spec.StorageClassName == nil && len(p.all.Classes) == 0 {
			do = remedy.Do("to install a storage provisioner, set spec.addons.storage and run").Run("clusterctl", "up", p.Spec)
		}
		return faultf(storage, do, "PVC %q is pending: %s", name, why)
	}
	if p.all.waitsForPod(c) {
		return nil
	}
	e, err := p.lastEvent(ctx, "PersistentVolumeClaim", name, "ProvisioningFailed", "FailedBinding", "VolumeMismatch",
		"ClaimLost")
	if err == nil && e.Message == "" {
		e, err = p.lastEvent(ctx, "PersistentVolumeClaim", name, "ExternalProvisioning") // whom it waits for
	}
	if err != nil {
		return err
	}
	return faultf(storage, p.describe("pvc/"+name), "PVC %q is %s: %s", name,
		strings.ToLower(string(c.Status.Phase)),
		cmp.Or(e.Message, "its provisioner has not created a volume"))
}

// defaultClass marks the StorageClass of claims that name none.
const defaultClass = "storageclass.kubernetes.io/is-default-class"

// classless says why no class makes a volume for a pending claim; empty: one does, or it has its volume.
func (o Objects) classless(c corev1.PersistentVolumeClaim) string {
	named := func(s storagev1.StorageClass) bool { return s.Name == ptr.Deref(c.Spec.StorageClassName, "") }
	preferred := func(s storagev1.StorageClass) bool { return s.Annotations[defaultClass] == "true" }
	switch {
	case c.Status.Phase != corev1.ClaimPending, c.Spec.VolumeName != "":
	case c.Spec.StorageClassName == nil && len(o.Classes) == 0:
		return "the cluster has no StorageClass"
	case c.Spec.StorageClassName == nil && !slices.ContainsFunc(o.Classes, preferred):
		return "it specifies no StorageClass, and there is no default"
	case c.Spec.StorageClassName == nil:
	case *c.Spec.StorageClassName == "":
		return "its storageClassName is \"\", which disables dynamic provisioning, and no PersistentVolume matches"
	case !slices.ContainsFunc(o.Classes, named):
		return "there is no StorageClass " + *c.Spec.StorageClassName
	}
	return ""
}

// waitsForPod reports whether the volume of a claim is made only when its pod has a node, and it has none yet.
func (o Objects) waitsForPod(c corev1.PersistentVolumeClaim) bool {
	return c.Annotations[volume.AnnSelectedNode] == "" && slices.ContainsFunc(o.Classes, func(s storagev1.StorageClass) bool {
		return s.Name == ptr.Deref(c.Spec.StorageClassName, "") &&
			ptr.Deref(s.VolumeBindingMode, "") == storagev1.VolumeBindingWaitForFirstConsumer
	})
}

// scheduled: the pods have nodes.
func (p *path) scheduled(ctx context.Context) (string, error) {
	var nodes []string
	for _, pod := range p.pods {
		if pod.Spec.NodeName == "" {
			return "", p.unscheduled(ctx, pod)
		}
		nodes = append(nodes, pod.Spec.NodeName)
	}
	slices.Sort(nodes)
	if nodes = slices.Compact(nodes); len(nodes) == 0 {
		return "no pod", nil
	}
	return "on " + prose.Few(nodes), nil
}

func (p *path) unscheduled(ctx context.Context, pod corev1.Pod) error {
	c := condition(pod, corev1.PodScheduled)
	by := cmp.Or(pod.Spec.SchedulerName, corev1.DefaultSchedulerName)
	switch {
	case c.Type == "" && by != corev1.DefaultSchedulerName:
		return faultf(itself,
			remedy.Do("install that scheduler, or correct the pod's schedulerName").Run("clusterctl", "kubectl", p.Spec, "--").Args(p.edit(pod)...),
			"pod %s is waiting for the custom scheduler %s, which has not processed it", pod.Name, by)
	case c.Type == "":
		return faultf(scheduler, p.status(), "pod %s is unscheduled, and %s has not processed it", pod.Name, by)
	}
	if c.Reason == corev1.PodReasonSchedulingGated {
		return faultf(itself, p.describe("pod/"+pod.Name), "pod %s cannot be scheduled until its spec.schedulingGates are removed", pod.Name)
	}
	obstacles := readObstacles(c.Message)
	if len(obstacles) == 0 {
		return faultf(scheduler, p.describe("pod/"+pod.Name), "pod %s is unscheduled: %s", pod.Name, c.Message)
	}
	var texts []string
	for _, o := range obstacles {
		text, err := p.inWords(ctx, pod, o)
		if err != nil {
			return err
		}
		texts = append(texts, text)
	}
	return faultf(scheduler, p.makeRoom(pod, obstacles[0]), "pod %s cannot be scheduled; %s", pod.Name,
		strings.Join(texts, "; "))
}

// obstacle is what keeps a pod from some nodes, as the scheduler says it.
type obstacle struct {
	nodes  int
	reason string
}

// readObstacles reads "0/3 nodes are available: 1 Insufficient memory, 2 node(s) were unschedulable. preemption: ..."
// (Kubernetes, pkg/scheduler/framework/types.go: FitError). Taints come last: control planes have one, and seldom are
// what a person has in mind.
func readObstacles(message string) []obstacle {
	_, reasons, _ := strings.Cut(message, " nodes are available: ")
	reasons, _, _ = strings.Cut(reasons, ". ")
	var out, last []obstacle
	for part := range strings.SplitSeq(strings.TrimSuffix(reasons, "."), ", ") {
		number, reason, _ := strings.Cut(part, " ")
		nodes, err := strconv.Atoi(number)
		switch o := (obstacle{nodes, reason}); {
		case err != nil: // it is of the pod and no node
		case reason == untolerated:
			last = append(last, o)
		default:
			out = append(out, o)
		}
	}
	return append(out, last...)
}

// What the scheduler says of nodes (Kubernetes, pkg/scheduler/framework/plugins).
const (
	insufficient  = "Insufficient " // and the resource
	untolerated   = "node(s) had untolerated taint(s)"
	unschedulable = "node(s) were unschedulable"
	otherLabels   = "node(s) didn't match Pod's node affinity/selector"
	otherVolume   = "node(s) didn't match PersistentVolume's node affinity"
)

// inWords says what the scheduler means, with what it does not say.
func (p *path) inWords(ctx context.Context, pod corev1.Pod, o obstacle) (string, error) {
	text := o.reason
	switch name, lacks := strings.CutPrefix(o.reason, insufficient); {
	case lacks:
		asked, most, err := p.room(ctx, pod, corev1.ResourceName(name))
		if err != nil {
			return "", err
		}
		text = fmt.Sprintf("insufficient %s (%s requested, at most %s available)", name, asked, most)
	case o.reason == untolerated:
		text = "untolerated taints (" + prose.Few(p.taints(pod)) + ")"
	case o.reason == unschedulable:
		text = "cordoned"
	case o.reason == otherLabels && len(pod.Spec.NodeSelector) > 0:
		text = "labels do not match the node selector " + labels.FormatLabels(pod.Spec.NodeSelector)
	case o.reason == otherVolume:
		text = "volume node affinity conflict"
	}
	return count(o.nodes, "node") + " ruled out: " + text, nil
}

// makeRoom says what to do about an obstacle.
func (p *path) makeRoom(pod corev1.Pod, o obstacle) remedy.Steps {
	switch {
	case strings.HasPrefix(o.reason, insufficient):
		return remedy.Do("lower the requests or add a worker").Then("check current allocations").Run("clusterctl", "kubectl", p.Spec, "--", "describe", "nodes")
	case o.reason == unschedulable:
		return remedy.Do("when maintenance is complete, uncordon each cordoned node").Run("clusterctl", "kubectl", p.Spec, "--", "uncordon").Args(p.cordoned()...)
	case o.reason == untolerated && slices.ContainsFunc(p.taints(pod), ofCondition):
		return p.doctor()
	case o.reason == untolerated:
		return remedy.Do("add a toleration to the pod, or add an untainted worker").Then("list the taints").Run("clusterctl", "kubectl", p.Spec, "--", "describe", "nodes")
	case o.reason == otherLabels:
		return remedy.Do("list the node labels").Run("clusterctl", "kubectl", p.Spec, "--", "get", "nodes", "--show-labels")
	case o.reason == otherVolume:
		return remedy.Do("check the volume's node affinity").Run("clusterctl", "kubectl", p.Spec, "--", "describe", "persistentvolumes")
	}
	return p.describe("pod/" + pod.Name)
}

// ofCondition reports whether a taint says that something is wrong with its node.
func ofCondition(taint string) bool { return strings.HasPrefix(taint, "node.kubernetes.io/") }

// taints lists those of nodes that keep a pod away.
func (p *path) taints(pod corev1.Pod) []string {
	var out []string
	for _, n := range p.all.Nodes {
		for _, t := range repels(n, pod) {
			out = append(out, t.Key)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// repels returns the taints of a node that a pod does not tolerate.
func repels(n corev1.Node, pod corev1.Pod) []corev1.Taint {
	return slices.DeleteFunc(slices.Clone(n.Spec.Taints), func(t corev1.Taint) bool {
		tolerates := func(o corev1.Toleration) bool { return o.ToleratesTaint(klog.Background(), &t, true) }
		return t.Effect == corev1.TaintEffectPreferNoSchedule || slices.ContainsFunc(pod.Spec.Tolerations, tolerates)
	})
}

func (p *path) cordoned() []string {
	var out []string
	for _, n := range p.all.Nodes {
		if n.Spec.Unschedulable {
			out = append(out, n.Name)
		}
	}
	return out
}

// room returns how much of a resource a pod asks for, and the most that is left on a node that it may run on.
func (p *path) room(ctx context.Context, pod corev1.Pod, name corev1.ResourceName) (asked, most string, err error) {
	used := map[string]resource.Quantity{} // by node
	err = kube.EachPod(ctx, p.API, metav1.NamespaceAll, metav1.ListOptions{}, func(other *corev1.Pod) {
		if sum := used[other.Spec.NodeName]; active(*other) {
			sum.Add(requested(*other, name))
			used[other.Spec.NodeName] = sum
		}
	})
	if err != nil {
		return "", "", fmt.Errorf("cannot list pods: %w", err)
	}
	var left resource.Quantity
	for _, n := range p.all.Nodes {
		if n.Spec.Unschedulable || len(repels(n, pod)) > 0 {
			continue
		}
		free := n.Status.Allocatable[name].DeepCopy()
		free.Sub(used[n.Name])
		if free.Cmp(left) > 0 {
			left = free
		}
	}
	ask := requested(pod, name)
	return ask.String(), rounded(left).String(), nil
}

// requested returns how much of a resource the scheduler counts for a pod.
func requested(pod corev1.Pod, name corev1.ResourceName) resource.Quantity {
	return resourcehelper.PodRequests(&pod, resourcehelper.PodResourcesOptions{})[name]
}

// rounded cuts bytes to whole MiB, which people read.
func rounded(q resource.Quantity) *resource.Quantity {
	const mib = 1 << 20
	if q.Format != resource.BinarySI || q.Value() < mib {
		return &q
	}
	return resource.NewQuantity(q.Value()/mib*mib, resource.BinarySI)
}
