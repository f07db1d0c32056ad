package operation

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/phases/check"
	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/timescale"
)

// withoutIsolatedWorkers makes the command treat workers as unreachable if their kubelets are silent and they reach no API
// server. They could pass no health check, and the operator may have isolated them because of the leak. The caller must
// call undo.
func (o *Operation) withoutIsolatedWorkers(ctx context.Context) (undo func()) {
	var isolated []inventory.Host
	_ = o.withCluster(ctx, func(e *engine.Env) error { // The run reports any error.
		brief, cancel := timescale.WithTimeout(ctx, strangersTimeout)
		defer cancel()
		nodes, err := e.Kube.CoreV1().Nodes().List(brief, metav1.ListOptions{})
		if err != nil {
			return err
		}
		isolated = check.Isolated(ctx, e, e.Cluster.Inventory.Workers(), nodes.Items)
		return nil
	})
	return o.without(isolated)
}

// without makes the command treat isolated hosts as unreachable, until undo is called.
func (o *Operation) without(isolated []inventory.Host) (undo func()) {
	login := o.Login
	o.Login = func(h inventory.Host) host.Host {
		if slices.ContainsFunc(isolated, func(other inventory.Host) bool { return other.Name == h.Name }) {
			return isolatedHost{h}
		}
		return login(h)
	}
	return func() { o.Login = login }
}

// skipIsolatedWorkers plans an up or a restore again without the isolated workers, as if they were unreachable.
func (o *Operation) skipIsolatedWorkers(ctx context.Context, v *View, e *engine.Env) (err error) {
	if v.run.Operation&(check.Up|check.Restore) == 0 || v.fresh || v.run.Adoption == cluster.Convert || slices.Contains(o.Spec.Spec.Host.IgnorePreflight, "isolated") {
		return nil
	}
	v.isolated = nil
	for _, h := range check.IsolatedInRun(ctx, o.checkInput(v, e)) {
		if h.Role == inventory.Worker && h.Name != e.Cluster.Replace.Host {
			v.isolated, v.left = append(v.isolated, h), append(v.left, fmt.Errorf("%s was skipped: %w", h.Name, isolatedHost{h}.err()))
			v.Notes = append(v.Notes, "this run skips "+h.Name+", because the node is NotReady and reaches no API server")
		}
	}
	if len(v.isolated) > 0 {
		v.use(e, e.Cluster.Excluding(inventory.Inventory{Hosts: v.isolated}.Names()...))
		v.Planned, err = engine.Plan(e.Cluster, o.requested(v.run.Runbook), e.Cluster.Facts)
	}
	return err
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
