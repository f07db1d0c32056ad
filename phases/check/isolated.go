package check

import (
	"context"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/phases/dataplane"
	"clusterctl/phases/engine"
	"clusterctl/phases/finding"
	"clusterctl/phases/kube"
	"clusterctl/phases/plan"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Isolated returns the hosts of those nodes that accept a login, but do not report and reach no API server on another host.
func Isolated(ctx context.Context, e *engine.Env, nodes []corev1.Node) []inventory.Host {
	const parallel = 16
	found := make([]inventory.Host, len(nodes))
	_ = fanout.Each(ctx, parallel, nodes, func(i int, n corev1.Node) error { // A canceled context proves no isolation.
		if h, ours := e.Cluster.Inventory.Get(n.Name); ours && kube.Silent(n) && !e.Cluster.OnStandby(n.Name) && reachesNoAPIServer(ctx, e, h) && ctx.Err() == nil {
			found[i] = h
		}
		return nil
	})
	return slices.DeleteFunc(found, func(h inventory.Host) bool { return h.Name == "" })
}

func reachesNoAPIServer(ctx context.Context, e *engine.Env, from inventory.Host) bool {
	h, err := e.Hosts.Get(from.Name)
	if err == nil {
		_, err = h.Run(ctx, host.Cmd{Args: []string{"true"}})
	}
	others := slices.DeleteFunc(slices.Clone(e.Cluster.Inventory.ControlPlanes()), func(plane inventory.Host) bool { return plane.Name == from.Name })
	return err == nil && len(others) > 0 && !slices.ContainsFunc(others, func(plane inventory.Host) bool {
		err := dataplane.Connect(ctx, h, netip.AddrPortFrom(plane.Address, components.APIServerPort))
		return err == nil || from.Role == inventory.ControlPlane && dataplane.Refused(err) // It may run the only API server.
	})
}

// isolatedHosts stops a run that would restart, reinstall or rotate the keys of a host that cannot pass its health checks. It accepts a run
// that changes the operating system's settings, because that may be the repair.
func isolatedHosts(ctx context.Context, in Input) (out []finding.Finding) {
	c, restarted := in.Cluster, map[string]bool{}
	for s := range engine.Each(in.Planned) {
		if plan.ChangesSettings([]plan.Step{s}) || s.Key.Kind == resource.KindReload {
			return nil
		}
		restarted[s.Key.Host] = restarted[s.Key.Host] || s.Interrupts() || in.Operation == Rotate
	}
	restarted[c.Replace.Host] = !c.Replace.CanDeleteMachine
	nodes := slices.DeleteFunc(slices.Clone(in.Observed.Nodes.Items), func(n corev1.Node) bool { return !restarted[n.Name] || !c.Hosts[n.Name].Online() })
	for _, h := range Isolated(ctx, in.Env, nodes) {
		out = append(out, finding.Finding{Check: "isolated", Host: h.Name, Severity: finding.SeverityError,
			Message: "the node is NotReady and reaches no API server on another host, so the run would fail after changing it",
			Remedy:  remedy.Text("repair the host's network, or remove the host from the spec")})
	}
	return out
}
