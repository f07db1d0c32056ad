package cluster

import (
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/kubernetes"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/inventory"
)

// Drains reports whether a node is drained before its kubelet restarts.
func (c *Model) Drains(h inventory.Host) bool {
	return c.needsDrain(h) && c.Refuge(h.Name) == RefugeAvailable
}

// Undrained returns the nodes that should be drained before their kubelets restart, but whose pods no other node can take.
func Undrained(c *Model) []string {
	var out []string
	for _, h := range c.Inventory.Nodes() {
		if c.needsDrain(h) && c.Refuge(h.Name) != RefugeAvailable {
			out = append(out, h.Name)
		}
	}
	return out
}

// needsDrain treats all control planes alike, because the pods of a drained one can move to another during the run.
func (c *Model) needsDrain(h inventory.Host) bool {
	return c.KubeletDisruptsPods(h) && (h.Role == inventory.Worker || c.PlanesRunWorkloads)
}

// KubeletDisruptsPods reports whether a node's kubelet changes its minor version, or how it pins pods to CPUs and memory.
// Kubernetes requires a drain before either change.
func (c *Model) KubeletDisruptsPods(h inventory.Host) bool {
	from, to := c.Running[h.Name]["kubelet"], c.KubeletVersion(h)
	return from != "" && (!sameMinor(from, to) || c.Hosts[h.Name].Pinning != kubernetes.Pinning(kubernetes.KubeletArgs(c.Node(h))))
}

// IsWorkload reports whether a drain would evict a pod that does not belong to a bundled add-on.
func (c *Model) IsWorkload(p *corev1.Pod) bool {
	return !kube.DaemonPod(p) && !kube.NodeOwned(p) && !kube.VolumeHelperPod(p) && !kube.PodEnded(p) && !c.IsAddonPod(p)
}

// IsAddonPod reports whether a pod belongs to a Deployment or DaemonSet of a bundled add-on.
func (c *Model) IsAddonPod(p *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(p)
	if owner == nil {
		return false
	}
	kind, name := owner.Kind, owner.Name
	if kind == "ReplicaSet" {
		kind, name = "Deployment", strings.TrimSuffix(name, "-"+p.Labels[appsv1.DefaultDeploymentUniqueLabelKey])
	}
	for _, a := range c.Addons {
		if !a.Own && slices.ContainsFunc(a.Objects, func(r resource.Resource) bool {
			m, ok := r.(resource.Manifest)
			return ok && m.Object.GetKind() == kind && m.Object.GetNamespace() == p.Namespace && m.Object.GetName() == name
		}) {
			return true
		}
	}
	return false
}
