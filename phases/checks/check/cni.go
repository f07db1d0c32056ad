package check

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"clusterctl/components/coredns"
	"clusterctl/components/network"
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// hasOtherCNI is true for a running cluster without flannel.
func hasOtherCNI(in Input) bool {
	return apiResponds(in) && in.Observed.Nodes != nil && !in.Cluster.Network().Brought() && in.Cluster.Running.Of("flanneld") == ""
}

// keptCNI refuses a run that would delete the CNI's DaemonSet, or install another CNI beside it.
func keptCNI(ctx context.Context, in Input) ([]finding.Finding, error) {
	var deleted []resource.NoObject
	for s := range engine.Each(in.Planned) {
		if o, ok := s.Want.(resource.NoObject); ok {
			deleted = append(deleted, o)
		}
	}
	return judgeCNI(ctx, in.Env, deleted)
}

// judgeCNI is keptCNI for a run that deletes these objects.
func judgeCNI(ctx context.Context, e *engine.Env, deleted []resource.NoObject) ([]finding.Finding, error) {
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	path, n := e.Cluster.Spec.Path, e.Cluster.Spec.Spec.Network
	agents := []string{n.Agent()}
	for _, known := range network.Known() {
		for _, namespace := range known.Namespaces {
			agents = append(agents, namespace+"/"+known.Name)
		}
	}
	slices.Sort(agents)
	for _, agent := range slices.Compact(agents) {
		namespace, name, named := strings.Cut(agent, "/")
		replaced := n.IsPreset() && agent != n.Agent() // Preflight refuses flannel beside another CNI.
		if !named || !replaced && len(deleted) == 0 {
			continue
		}
		d, err := e.Kube.AppsV1().DaemonSets(namespace).Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("cannot look up the CNI's DaemonSet %s: %w", agent, err)
		}
		why := fmt.Sprintf("spec.network.cni is %s, but pods depend on the CNI in DaemonSet %s", n.CNI, agent)
		if i := slices.IndexFunc(deleted, func(o resource.NoObject) bool { return removes(o, d) }); i >= 0 {
			why = fmt.Sprintf("the spec no longer has %s, but pods depend on the CNI in DaemonSet %s", deleted[i].Title(), agent)
		} else if !replaced {
			continue
		}
		return []finding.Finding{finding.Refusal(path, why,
			remedy.Do("to keep the pods running, revert spec.network and the CNI's add-on").Then("to replace the CNI, which terminates all pods, see docs/guides/cni.md"))}, nil
	}
	return nil, nil
}

// removes reports whether deleting an object deletes a DaemonSet: the object is the DaemonSet or its owner.
func removes(o resource.NoObject, d *appsv1.DaemonSet) bool {
	kind, _, name := o.Object()
	return o.Name == "DaemonSet.apps/"+d.Namespace+"/"+d.Name || slices.ContainsFunc(d.OwnerReferences, func(owner metav1.OwnerReference) bool {
		return owner.Name == name && schema.FromAPIVersionAndKind(owner.APIVersion, owner.Kind).GroupKind() == kind
	})
}

// podRange warns if a custom CNI assigns addresses outside podCIDR, which kube-proxy and the firewall rules rely on.
func podRange(ctx context.Context, e *engine.Env) []finding.Finding {
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	pods, err := e.Kube.CoreV1().Pods(coredns.Namespace).List(ctx, metav1.ListOptions{LabelSelector: coredns.Selector})
	if err != nil {
		return Unchecked("", "the addresses of pods", err)
	}
	n := e.Cluster.Spec.Spec.Network
	for _, p := range pods.Items {
		for _, ip := range p.Status.PodIPs {
			address, err := netip.ParseAddr(ip.IP)
			if err == nil && !slices.ContainsFunc(n.PodCIDRs(), func(r netip.Prefix) bool { return r.Contains(address) }) {
				return []finding.Finding{{Check: "pod-range", Severity: finding.SeverityWarning,
					Message: fmt.Sprintf("the CNI gave pod %s/%s the address %s, which is outside spec.network.podCIDR %s", p.Namespace, p.Name, address, n.PodCIDR),
					Remedy:  remedy.Do("set the CNI's address pool to spec.network.podCIDR")}}
			}
		}
	}
	return nil
}

// networkRollout names the changes of the pod network that do not stop at one node.
func networkRollout(_ context.Context, in Input) (out []finding.Finding) {
	c := in.Cluster
	for _, a := range c.OurAddons() {
		f := finding.Finding{Check: "cni-rollout", Severity: finding.SeverityWarning, Remedy: remedy.Do("try the change on another cluster first, and apply it when pod traffic may be interrupted")}
		switch r := c.AgentRollout(a); {
		case r.Unheld:
			f.Message = fmt.Sprintf("the change of add-on %s can reach all nodes without a test or a rollback, because the CNI's operator controls DaemonSet %s and clusterctl cannot hold it",
				a.Title, c.Spec.Spec.Network.Agent())
		case len(r.Shared) > 0:
			f.Message = "the pod network changes on all nodes at once, because they must agree on " + strings.Join(r.Shared, ", ")
		case r.Pods != nil && r.Pods.Together:
			f.Message = "the pod network changes on all nodes at once, because spec.network.rollout is allNodes"
		default:
			continue
		}
		out = append(out, f)
	}
	return out
}
