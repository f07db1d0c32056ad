// Package placement predicts where the scheduler can put pods. Drains, taints, removals and restarts all ask it whether a
// pod can start again, and whether its replacement can run beside it. It ignores preemption, host ports and topology spread.
package placement

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	"clusterctl/phases/clients/kube"
)

// Shortage is why a pod cannot be placed. A larger value is closer to success.
type Shortage uint8

// Values of Shortage.
const (
	Placed        Shortage = iota
	NoNode                 // no node matches its selectors and tolerations
	VolumeIsLocal          // no matching node can mount its volumes
	NoNeighbors            // its required affinity or anti-affinity to other pods excludes the matching nodes
	NoCapacity             // the matching nodes lack the resources that it requests
	OverQuota              // a ResourceQuota does not admit it
)

// Volumes has the node affinity of each claim whose volume has one. The zero value has none.
type Volumes map[types.NamespacedName]*nodeaffinity.LazyErrorNodeSelector

// ReadVolumes reads all volumes and claims.
func ReadVolumes(ctx context.Context, api kubernetes.Interface) (Volumes, error) {
	out, byVolume := Volumes{}, map[string]*corev1.NodeSelector{}
	err := cmp.Or(
		kube.Each(ctx, api.CoreV1().PersistentVolumes().List, metav1.ListOptions{}, func(v *corev1.PersistentVolume) {
			if v.Spec.NodeAffinity != nil {
				byVolume[v.Name] = v.Spec.NodeAffinity.Required
			}
		}),
		kube.Each(ctx, api.CoreV1().PersistentVolumeClaims(metav1.NamespaceAll).List, metav1.ListOptions{}, func(c *corev1.PersistentVolumeClaim) {
			if required := byVolume[c.Spec.VolumeName]; required != nil {
				out[types.NamespacedName{Namespace: c.Namespace, Name: c.Name}] = nodeaffinity.NewLazyErrorNodeSelector(required)
			}
		}))
	if err != nil {
		return nil, fmt.Errorf("cannot list volumes: %w", err)
	}
	return out, nil
}

// Among judges a pod or a pod template by the labels and taints of nodes, and by its volumes.
func (v Volumes) Among(nodes []*corev1.Node, p *corev1.Pod) Shortage {
	return best(nodes, func(n *corev1.Node) Shortage { return v.on(n, p) })
}

// best returns Placed at the first node that passes, or else the shortage of the node that comes closest.
func best(nodes []*corev1.Node, judge func(*corev1.Node) Shortage) Shortage {
	closest := NoNode
	for _, n := range nodes {
		why := judge(n)
		if why == Placed {
			return Placed
		}
		closest = max(closest, why)
	}
	return closest
}

func (v Volumes) on(n *corev1.Node, p *corev1.Pod) Shortage {
	switch {
	case !kube.Accepts(n, p):
		return NoNode
	case slices.ContainsFunc(p.Spec.Volumes, func(volume corev1.Volume) bool { return !v.reach(n, p.Namespace, volume) }):
		return VolumeIsLocal
	}
	return Placed
}

func (v Volumes) reach(n *corev1.Node, namespace string, volume corev1.Volume) bool {
	if volume.PersistentVolumeClaim == nil {
		return true
	}
	required := v[types.NamespacedName{Namespace: namespace, Name: volume.PersistentVolumeClaim.ClaimName}]
	if required == nil {
		return true
	}
	matches, _ := required.Match(n) // An invalid term does not match.
	return matches
}

// Lasting returns the labels and taints of nodes without the taints that Kubernetes sets for a cordon or a passing condition.
func Lasting(nodes ...*corev1.Node) []*corev1.Node {
	out := make([]*corev1.Node, len(nodes))
	for i, n := range nodes {
		out[i] = &corev1.Node{ObjectMeta: n.ObjectMeta}
		out[i].Spec.Taints = slices.DeleteFunc(slices.Clone(n.Spec.Taints), func(t corev1.Taint) bool {
			return strings.HasPrefix(t.Key, "node.kubernetes.io/")
		})
	}
	return out
}
