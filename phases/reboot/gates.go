package reboot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/phases/gate"
	"clusterctl/phases/health"
	"clusterctl/phases/kube"
	"clusterctl/phases/plan"
	"clusterctl/provision/inventory"
)

// admit waits until the cluster can spare a host.
func (a applier) admit(ctx context.Context, t Target, limits plan.Limits, away *workersAway) error {
	switch {
	case t.Steps[0] == Verify:
		return nil
	case t.Role != inventory.Worker:
		return a.wait(ctx, a.canSpare(t.Host)...)
	}
	return a.wait(ctx, health.Condition{Name: "other workers Ready", Timeout: engine.UnitTimeout, Every: time.Second, Check: func(ctx context.Context) error {
		down, err := a.unavailableWorkers(ctx)
		if err != nil {
			return err
		}
		if !away.claim(limits, down, t.Host) {
			return fmt.Errorf("spec.upgradePolicy.maxUnavailable is %d, and these workers are not Ready: %s", limits.Shared, strings.Join(inventory.Inventory{Hosts: down}.Names(), ", "))
		}
		return nil
	}})
}

func (a applier) unavailableWorkers(ctx context.Context) ([]inventory.Host, error) {
	nodes, err := a.Env.Kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	ready := map[string]bool{}
	for _, n := range nodes.Items {
		ready[n.Name] = !a.networked || kube.NodeReady(&n) == nil
	}
	return slices.DeleteFunc(a.Env.Cluster.Inventory.Workers(), func(h inventory.Host) bool { return ready[h.Name] }), nil
}

// hasNetwork reports whether nodes can become Ready. With cni: none, they cannot before the user installs a CNI.
func hasNetwork(c *cluster.Model, seen cluster.Snapshot) bool {
	return c.Network().Brought() || slices.ContainsFunc(c.Inventory.Nodes(), func(h inventory.Host) bool { return len(seen.Reports[h.Name].CNIConfigs) > 0 })
}

// canSpare holds when the other etcd members and API servers are healthy. It moves the etcd leadership away from the host.
func (a applier) canSpare(h inventory.Host) []health.Condition {
	e := a.Env
	var out []health.Condition
	if e.Cluster.Inventory.RunsEtcd(h) {
		out = slices.Concat(except(h, gate.Quorum(e)), gate.EtcdCanSpare(e, h))
	}
	if h.Role == inventory.ControlPlane {
		out = append(out, except(h, gate.ControlPlane(e))...)
	}
	return out
}

func except(h inventory.Host, all []health.Condition) []health.Condition {
	return slices.DeleteFunc(all, func(c health.Condition) bool { return c.Host == h.Name })
}

// healthy holds when everything on a host works again.
func (a applier) healthy(h inventory.Host) []health.Condition {
	e := a.Env
	var out []health.Condition
	if e.Cluster.Inventory.RunsEtcd(h) {
		out = slices.Concat(gate.EtcdMember(e, h), gate.CaughtUp(e, h))
	}
	if h.Role == inventory.ControlPlane {
		out = slices.Concat(out, gate.SteadyAPIServer(e, h), gate.Controllers(e, h))
	}
	if h.Role == inventory.Etcd {
		return out
	}
	network := slices.DeleteFunc(gate.PodNetwork(e), func(c health.Condition) bool { return c.Host != h.Name })
	return append(slices.Concat(out, network, gate.Kubelet(e, h), gate.NodeRestarted(e, h)), a.nodeReported(h.Name))
}

// nodeReported holds when the Node's status is from the current boot. The previous status stays Ready for most of a minute.
func (a applier) nodeReported(name string) health.Condition {
	return health.Condition{Name: "node status is current", Host: name, Timeout: a.Timeout, Every: time.Second, Check: func(ctx context.Context) error {
		boot, err := a.call(ctx, name, "", "boot")
		if err != nil {
			return err
		}
		switch n, err := a.Env.Node(ctx, name); {
		case err != nil:
			return err
		case !strings.HasPrefix(boot, n.Status.NodeInfo.BootID+"/"):
			return errors.New("the host is up, but its kubelet has not updated the node status since the boot")
		case a.networked:
			return kube.NodeReady(n)
		}
		return nil
	}}
}
