package reboot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/phases/gate"
	"clusterctl/phases/health"
	"clusterctl/phases/kube"
	"clusterctl/provision/inventory"
)

// admit waits until the cluster can spare the first host of the queue, and returns how many hosts may start together.
func (a applier) admit(ctx context.Context, queue []Target, limit int) (n int, err error) {
	switch first := queue[0]; {
	case first.Steps[0] == Verify:
		return 1, nil
	case first.Role != inventory.Worker:
		return 1, a.wait(ctx, a.canSpare(first.Host)...)
	}
	err = a.wait(ctx, health.Condition{Name: "other workers Ready", Timeout: engine.UnitTimeout, Every: time.Second, Check: func(ctx context.Context) error {
		down, err := a.unavailableWorkers(ctx)
		if err != nil {
			return err
		}
		if n = batchSize(queue, down, limit); n == 0 {
			return fmt.Errorf("spec.upgradePolicy.maxUnavailable is %d, and these workers are not Ready: %s", limit, strings.Join(sets.List(down), ", "))
		}
		return nil
	}})
	return min(n, max(a.Parallel, 1)), err
}

// batchSize returns how many workers at the head of the queue may be down in addition to those that already are.
func batchSize(queue []Target, down sets.Set[string], limit int) int {
	spare := limit - down.Len()
	for i, t := range queue {
		if t.Role != inventory.Worker || !down.Has(t.Name) && spare <= 0 {
			return i
		}
		if !down.Has(t.Name) {
			spare--
		}
	}
	return len(queue)
}

func (a applier) unavailableWorkers(ctx context.Context) (sets.Set[string], error) {
	nodes, err := a.Env.Kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	down := sets.New[string]()
	for _, h := range a.Env.Cluster.Inventory.Workers() {
		down.Insert(h.Name)
	}
	for _, n := range nodes.Items {
		if !a.networked || kube.NodeReady(&n) == nil {
			down.Delete(n.Name)
		}
	}
	return down, nil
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
