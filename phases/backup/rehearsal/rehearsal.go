// Package rehearsal compares how two Kubernetes versions treat the same etcd snapshot.
package rehearsal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/phases/backup"
	"clusterctl/phases/backup/replica"
	"clusterctl/provision/event"
	"clusterctl/provision/spec"
)

// Run starts a copy of the current version and then one of the target, and reports what only the target does.
func Run(ctx context.Context, current, target replica.Options, to event.Sink) (*Report, error) {
	before, err := timed(ctx, "baseline", current, to)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(before.Findings, func(f Finding) bool { return f.Code == ComponentFailed }); i >= 0 {
		return nil, fmt.Errorf("cannot rehearse the upgrade, because the current %s fails on the copy: %s", before.Findings[i].Name, before.Findings[i].Message)
	}
	after, err := timed(ctx, "rehearsal", target, to)
	if err != nil {
		return nil, err
	}
	after.From, after.To = current.Kubernetes.Kubernetes, target.Kubernetes.Kubernetes
	after.subtract(before)
	if target.Spec.Spec.Etcd.External != nil {
		after.NotTested = append(after.NotTested, "the external etcd; the copy uses the bundled one")
	}
	after.NotTested = append(after.NotTested,
		"kubelets, container runtimes, kube-proxy, and network and storage plugins",
		"webhooks, identity providers, audit backends, KMS plugins and cloud controllers",
		"operators, add-on updates and other API clients",
		"the scheduler, drains, Jobs, CronJobs and the other controllers",
		"mixed versions during the rollout, and etcd with more than one member")
	return after, nil
}

func timed(ctx context.Context, phase string, o replica.Options, to event.Sink) (*Report, error) {
	began := time.Now()
	to.Emit(event.Event{Time: began, Kind: event.PhaseStart, Phase: phase, Text: "run Kubernetes " + o.Kubernetes.Kubernetes + " on a copy of the snapshot"})
	r, err := rehearse(ctx, o)
	to.Emit(event.Event{Time: time.Now(), Kind: event.PhaseEnd, Phase: phase, Took: time.Since(began), Err: err})
	return r, err
}

// rehearse runs one version. If a component fails before the objects are read, it tries again with default arguments, so
// that one rejected flag does not hide the other findings.
func rehearse(ctx context.Context, o replica.Options) (*Report, error) {
	r := &Report{}
	for _, args := range []replica.Args{o.Args, nil} {
		o.Args = args
		err := r.test(ctx, o)
		failed, ok := errors.AsType[*replica.ComponentError](err)
		if !ok {
			return r, err
		}
		f := Finding{Code: ComponentFailed, Name: failed.Component, Message: failed.Reason}
		if !slices.Contains(r.Findings, f) {
			r.Findings = append(r.Findings, f)
		}
		if r.Objects > 0 || len(args[spec.EtcdMember])+len(args[spec.APIServer]) == 0 {
			break
		}
		r.NotTested = append(r.NotTested, "the spec's other arguments; the rehearsal continued without them after "+failed.Component+" failed")
	}
	if r.Objects == 0 {
		r.NotTested = append(r.NotTested, "stored objects, because a component failed")
	}
	r.NotTested = append(r.NotTested, "workload restarts, because a component failed")
	return r, nil
}

func (r *Report) test(ctx context.Context, o replica.Options) (err error) {
	c, err := replica.Start(ctx, o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(cmp.Or(c.Err(), err), c.Close()) }()
	if err := r.readObjects(ctx, c); err != nil {
		return err
	}
	r.NotTested = append(r.NotTested, c.Unavailable()...)
	if c.OverridesControllers() {
		r.NotTested = append(r.NotTested, "kube-controller-manager --controllers, because the copy runs only the workload controllers")
	}
	for _, flag := range c.OmittedArgs() {
		r.NotTested = append(r.NotTested, flag+", which names a file that exists only on the hosts")
	}
	if err := c.AwaitReady(ctx); err != nil {
		return err
	}
	return r.runControllers(ctx, c)
}

func (r *Report) readObjects(ctx context.Context, c *replica.Replica) error {
	objects := slices.DeleteFunc(slices.Clone(c.Objects), func(o backup.Object) bool { return o.KMS })
	unreadable, err := c.Read(ctx, objects, func(*unstructured.Unstructured) {})
	if err != nil {
		return err
	}
	r.Objects = len(objects)
	for _, u := range unreadable {
		switch {
		case apierrors.IsNotFound(u.Err): // The API server has deleted it, as it does with expired Leases and Events.
		case errors.Is(u.Err, replica.ErrNotServed):
			r.Findings = append(r.Findings, about(u.Object, ObjectNotServed, u.Err.Error()))
		default:
			r.Findings = append(r.Findings, about(u.Object, ObjectUnreadable, u.Err.Error()))
		}
	}
	return nil
}
