package gate

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/provision/remedy"
)

// InitializedByAddon holds when the cloud controller that an add-on deploys has initialized all nodes.
func InitializedByAddon(e *engine.Env) []health.Condition {
	name := e.Cluster.Spec.Spec.Provider.CloudControllerAddon()
	if name == "" {
		return nil
	}
	if _, pods := connected(e); !pods {
		return nil
	}
	var out []health.Condition
	for _, h := range e.Cluster.Nodes() {
		out = append(out, health.Condition{
			Name: "node initialized by the cloud controller", Host: h.Name, Timeout: nodeTimeout,
			Explain: func(ctx context.Context) string { return explainCloudAddon(ctx, e, name).Cause },
			Remedy:  func(ctx context.Context) remedy.Steps { return explainCloudAddon(ctx, e, name).Steps },
			Check: func(ctx context.Context) error {
				n, err := e.Node(ctx, h.Name)
				if err == nil {
					err = Initialised(n)
				}
				if err == nil {
					err = cloudAddress(n, h.Address)
				}
				return err
			},
		})
	}
	return out
}

// cloudAddress checks the address at which the API server reaches a kubelet. Its certificate has only the host's address.
func cloudAddress(n *corev1.Node, address netip.Addr) error {
	kind := corev1.NodeExternalIP
	if slices.ContainsFunc(n.Status.Addresses, func(a corev1.NodeAddress) bool { return a.Type == corev1.NodeInternalIP }) {
		kind = corev1.NodeInternalIP
	}
	if isAt(n, kind, address) {
		return nil
	}
	return remedy.With(fmt.Errorf("the node's %s is not the host's address %s", kind, address),
		remedy.Do("configure the cloud controller to report that address, or use the reported one as the host's privateAddress"))
}

// explainCloudAddon says why the controller's pods do not run, or else where its log is.
func explainCloudAddon(ctx context.Context, e *engine.Env, name string) remedy.Problem {
	var lines []string
	var steps remedy.Steps
	for _, a := range e.Addons() {
		if !a.Own || a.Title != name {
			continue
		}
		for _, r := range a.Objects {
			m, ok := r.(resource.Manifest)
			if !ok {
				continue
			}
			if read := readers()[m.Object.GroupVersionKind().GroupKind().String()]; read != nil {
				namespace := m.Object.GetNamespace()
				lines = append(lines, explain(ctx, e, read, namespace, m.Object.GetName(), nil))
				steps = remedy.Join(steps, admitPods(ctx, e, read, namespace, m.Object.GetName())).
					Then("read the cloud controller's log").Run("clusterctl", "kubectl", e.Cluster.Spec.Path, "--", "logs", "--namespace", namespace, strings.ToLower(m.Object.GetKind())+"/"+m.Object.GetName())
			}
		}
	}
	return remedy.Problem{Cause: strings.TrimSpace(strings.Join(lines, "\n")), Steps: steps}
}
