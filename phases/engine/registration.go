package engine

import (
	"context"
	"strings"

	"clusterctl/provision/remedy"
)

// ExplainRegistration returns the log lines that show why a node is not registered: the controller managers' if only the
// pod range is missing, otherwise the kubelet's.
func (e *Env) ExplainRegistration(name string) func(context.Context) string {
	return func(ctx context.Context) string {
		if n, err := e.Node(ctx, name); err != nil || n.Spec.PodCIDR != "" {
			return e.LastLines(name, "kubelet")(ctx)
		}
		lines := []string{remedy.Do("if the hosts are slow, raise spec.host.timeoutScale").String()}
		for _, h := range e.Cluster.Planes() {
			lines = append(lines, e.LastLines(h.Name, "kube-controller-manager")(ctx))
		}
		return strings.Join(lines, "\n")
	}
}
