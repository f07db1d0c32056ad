package gate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/components/flannel"
	"clusterctl/phases/clients/dataplane"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// Working is the definition of a working host. Verify waits for it on every host, and the test of a changed host
// includes each of its conditions. Both also use the connections of pathGate.
func Working(e *engine.Env, h inventory.Host) []health.Condition { return working(e, e.Cluster, h) }

// working takes the host's units from c, so that many hosts can share its rendered files.
func working(e *engine.Env, c *cluster.Model, h inventory.Host) (out []health.Condition) {
	if e.Cluster.Inventory.RunsEtcd(h) {
		out = EtcdMember(e, h)
	}
	if h.Role == inventory.ControlPlane {
		out = slices.Concat(out, APIServer(e, h), Controllers(e, h), VirtualIP(e, h), computeEngineGates(e, h))
	}
	if h.Role != inventory.Etcd {
		out = slices.Concat(out, podNetworkGates(e, h), proxyGates(e, h), steadyGates(e, h, e.Units(c, h)), InitialisedGates(e, h))
	}
	return out
}

// Verify holds when every host and the cluster as a whole work.
func Verify(e *engine.Env) (out []health.Condition) {
	c := e.Cluster.Remembering()
	for _, h := range c.Online(c.Inventory.Hosts) {
		out = append(out, working(e, c, h)...)
	}
	return slices.Concat(out, writeGates(e), pathGate(e), InitializedByAddon(e), bundledGates(e))
}

// CanStop holds when the other etcd members and API servers are healthy. It moves the etcd leadership away from the host.
func (Tester) CanStop(e *engine.Env, h inventory.Host) (out []health.Condition) {
	others := func(all []health.Condition) []health.Condition {
		return slices.DeleteFunc(all, func(c health.Condition) bool { return c.Host == h.Name })
	}
	if e.Cluster.Inventory.RunsEtcd(h) {
		out = append(others(Quorum(e)), EtcdCanSpare(e, h)...)
	}
	if h.Role == inventory.ControlPlane {
		out = append(out, others(ControlPlane(e))...)
	}
	return out
}

// Booted holds when the components of a host have started. Unlike the host's test, it excuses nothing.
func (Tester) Booted(e *engine.Env, h inventory.Host) (out []health.Condition) {
	if e.Cluster.Inventory.RunsEtcd(h) {
		out = append(EtcdMember(e, h), CaughtUp(e, h)...)
	}
	if h.Role == inventory.ControlPlane {
		out = slices.Concat(out, SteadyAPIServer(e, h), Controllers(e, h))
	}
	if h.Role == inventory.Etcd {
		return out
	}
	return append(slices.Concat(out, podNetworkGates(e, h), Kubelet(e, h), NodeRestarted(e, h)), nodeReported(e, h.Name))
}

// nodeReported holds when the Node's status is from the current boot. The previous status stays Ready for most of a minute.
func nodeReported(e *engine.Env, name string) health.Condition {
	return health.Condition{Name: "node status is current", Host: name, Timeout: nodeTimeout, Every: time.Second, Busy: e.Busy(name, kubelet), Check: func(ctx context.Context) error {
		boot, err := e.BootID(ctx, name)
		if err != nil {
			return err
		}
		switch n, err := e.Node(ctx, name); {
		case err != nil:
			return err
		case !strings.HasPrefix(boot, n.Status.NodeInfo.BootID+"/"):
			return errors.New("the host is up, but its kubelet has not updated the node status since the boot")
		case e.Cluster.HasNetwork():
			return kube.NodeReady(n)
		}
		return nil
	}}
}

// components tries each condition of Working once.
func (t *hostTest) components(ctx context.Context, excused []string) results {
	tests := map[string][]question{}
	for _, c := range Working(t.Env, t.Host) {
		tests[fmt.Sprintf("the check %q fails", c.Name)] = []question{c.Check}
	}
	return ask(ctx, excused, tests)
}

// paths makes the connections that Verify makes from the host.
func (t *hostTest) paths(ctx context.Context, excused []string) results {
	const name = "the host cannot use the cluster network"
	if slices.Contains(excused, name) || slices.ContainsFunc(t.Resources, flannel.SetsTunnels) {
		return nil
	}
	faults, err := askNetworkAmong(ctx, t.Env, t.nodes(), 1, func(from string) bool { return from == t.Host.Name })
	return results{name: cmp.Or(apiError(t.Env, err), errors.Join(faults[t.Host.Name]...))}
}

// inbound makes the connections that Verify makes from other nodes to the host's part of the pod network.
func (t *hostTest) inbound(ctx context.Context, excused []string) results {
	if slices.ContainsFunc(t.Resources, flannel.SetsTunnels) {
		return nil
	}
	nodes, tests := t.nodes(), map[string][]question{}
	target, err := networkTarget(ctx, t.Env, []inventory.Host{t.Host}, []inventory.Host{t.Host})
	if err != nil {
		return results{networkTested: apiError(t.Env, err)}
	}
	for i, from := range nodes {
		if pods := podsFrom(target, nodes, i); from.Name != t.Host.Name && len(pods) > 0 {
			tests[from.Name+" cannot reach the pods of this node"] = fromHosts(t.Env, nodes[i:i+1], func(ctx context.Context, h host.Host) error {
				return fanout.Each(ctx, len(pods), pods, func(_ int, p dataplane.Pod) error { return dataplane.AskPod(ctx, h, p, target) })
			})
		}
	}
	return ask(ctx, excused, tests)
}

// nodes returns the tested host and the nodes that must respond to it.
func (t *hostTest) nodes() []inventory.Host {
	return slices.DeleteFunc(t.Cluster.Nodes(), func(h inventory.Host) bool {
		return h.Name != t.Host.Name && (t.away(h) || !t.Cluster.IsNode(h.Name))
	})
}

// away reports whether another host may fail to respond for reasons of its own.
func (t *hostTest) away(h inventory.Host) bool {
	return h.Name != t.Host.Name && (t.Skipped(h.Name) || t.Disrupting(h.Name) || len(t.Cluster.Running[h.Name]) == 0)
}
