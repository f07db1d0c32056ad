package check

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Strangers returns an error for each API server that serves the cluster and is on none of its hosts: a control plane that
// was unreachable when it was removed, and runs again with the keys that it has. One that does not answer has just stopped:
// the API forgets its address within seconds (Kubernetes, pkg/controlplane/reconcilers/lease.go).
func Strangers(ctx context.Context, e *engine.Env) ([]error, error) {
	servers, err := e.Kube.DiscoveryV1().EndpointSlices(metav1.NamespaceDefault).Get(ctx, "kubernetes", metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot list API server endpoints: %w", err)
	}
	hosts := slices.Concat(e.Cluster.Known().Hosts, e.Cluster.Before.Hosts) // a spec that up has not seen yet is no reason
	var strange []string
	for _, end := range servers.Endpoints {
		strange = append(strange, slices.DeleteFunc(slices.Clone(end.Addresses), func(address string) bool {
			known := slices.ContainsFunc(hosts, func(h inventory.Host) bool { return h.Address.String() == address })
			return known || !slices.ContainsFunc(e.Cluster.Planes(), func(h inventory.Host) bool {
				return gate.Reach(ctx, e, h.Name, components.HostPort(address, components.APIServerPort)) == nil
			})
		})...)
	}
	if len(strange) == 0 {
		return nil, nil
	}
	nodes, err := e.Kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list nodes: %w", err)
	}
	var out []error
	for _, address := range strange {
		f := finding.Finding{Remedy: remedy.Do("shut down that machine")}
		for _, n := range nodes.Items {
			if slices.Contains(n.Status.Addresses, corev1.NodeAddress{Type: corev1.NodeInternalIP, Address: address}) {
				f = f.With(remedy.Kubectl(remedy.Do("shut down that machine, then delete its node"), e.Cluster.Spec.Path, "delete", "node", n.Name))
			}
		}
		for _, h := range e.Cluster.Uncleaned {
			if h.Address.String() == address {
				f = UnlistedNode(e.Cluster, h.Name)
			}
		}
		out = append(out, &remedy.Error{Err: fmt.Errorf("an API server at %s is serving this cluster, but its host is not in the spec", address), Remedy: f.Remedy, Repair: f.Repair})
	}
	return out, nil
}
