package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"clusterctl/phases/check"
	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/phases/health"
	"clusterctl/phases/kube"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// nodeGracePeriod exceeds the time for which Kubernetes reports a silent node as Ready by default.
const nodeGracePeriod = 75 * time.Second

// withoutIsolatedWorkers makes the command treat workers as unreachable if their kubelets are silent and they reach no API
// server. They could pass no health check, and the operator may have isolated them because of the leak. The caller must
// call undo.
func (o *Operation) withoutIsolatedWorkers(ctx context.Context) (undo func()) {
	var isolated []inventory.Host
	_ = o.withCluster(ctx, func(e *engine.Env) error { // The run reports any error.
		cutOff := check.CutOff(ctx, e, e.Cluster.Inventory.Workers())
		to, stop := o.Person.Progress()
		defer stop()
		return health.Wait(ctx, []health.Condition{{Name: "isolated workers are NotReady", Timeout: nodeGracePeriod, Every: time.Second, Check: func(ctx context.Context) error {
			silent, err := kube.SilentNodes(ctx, e.Kube)
			if err == nil {
				isolated = slices.DeleteFunc(slices.Clone(cutOff), func(h inventory.Host) bool { return !silent[h.Name] })
			}
			if len(isolated) == len(cutOff) {
				return nil
			}
			return cmp.Or(err, errors.New("a worker that reaches no API server is still Ready"))
		}}}, "preflight", to)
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
