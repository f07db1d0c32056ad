package operation

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/phases/dataplane"
	"clusterctl/phases/engine"
	"clusterctl/phases/kube"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/timescale"
)

// withoutIsolatedWorkers makes the command treat workers as unreachable if their kubelets are silent and they reach no API
// server. They could pass no health check, and the operator may have isolated them because of the leak. The caller must
// call undo.
func (o *Operation) withoutIsolatedWorkers(ctx context.Context) (undo func()) {
	var isolated []string
	_ = o.withCluster(ctx, func(e *engine.Env) error { // The run reports any error.
		ctx, cancel := timescale.WithTimeout(ctx, strangersTimeout)
		defer cancel()
		nodes, err := e.Kube.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		found := make([]string, len(nodes.Items))
		err = fanout.Each(ctx, o.Parallel, nodes.Items, func(i int, n corev1.Node) error {
			if h, _ := e.Cluster.Inventory.Get(n.Name); h.Role == inventory.Worker && kube.Silent(n) && reachesNoAPIServer(ctx, e, n.Name) {
				found[i] = n.Name
			}
			return nil
		})
		isolated = found
		return err
	})
	login := o.Login
	o.Login = func(h inventory.Host) host.Host {
		if slices.Contains(isolated, h.Name) {
			return isolatedHost{h}
		}
		return login(h)
	}
	return func() { o.Login = login }
}

// reachesNoAPIServer is false for a host without a login, whose own error says more.
func reachesNoAPIServer(ctx context.Context, e *engine.Env, name string) bool {
	h, err := e.Hosts.Get(name)
	if err == nil {
		_, err = h.Run(ctx, host.Cmd{Args: []string{"true"}})
	}
	return err == nil && !slices.ContainsFunc(e.Cluster.Inventory.ControlPlanes(), func(plane inventory.Host) bool {
		return dataplane.Connect(ctx, h, netip.AddrPortFrom(plane.Address, components.APIServerPort)) == nil
	})
}

// isolatedHost fails like a host that is down.
type isolatedHost struct{ entry inventory.Host }

func (h isolatedHost) err() error {
	return &host.UnreachableError{Host: h.entry.Name, Addr: h.entry.Address.String(), Err: errors.New("the node is NotReady and reaches no API server")}
}

func (h isolatedHost) Name() string { return h.entry.Name }
func (h isolatedHost) Run(context.Context, host.Cmd) (host.Result, error) {
	return host.Result{}, h.err()
}
func (h isolatedHost) Put(context.Context, ...host.File) error { return h.err() }
func (h isolatedHost) Close() error                            { return nil }

func (h isolatedHost) Dial(context.Context, string, string) (net.Conn, error) { return nil, h.err() }
