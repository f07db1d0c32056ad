package standby

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/components/autoscaler"
	"clusterctl/components/autoscaler/scaling"
	"clusterctl/components/kubernetes"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/spec"
)

// nodeTimeout is how long a started host has to become Ready. After that, the run repairs it.
const nodeTimeout = time.Minute

// refusedError says that a machine was not started at all, as opposed to one that did not come up in time.
type refusedError struct{ error }

// start starts hosts that are in maintenance. A host that fails is given back to the autoscaler to be stopped.
func (r *Run) start(ctx context.Context, s session, names []string) error {
	if len(names) == 0 {
		return nil
	}
	var errs []error
	err := s.inPhase("start standby hosts", func() error {
		errs = StartAll(ctx, s.Env, names, s.to)
		return fanout.Each(ctx, len(names), names, func(i int, name string) error {
			if errs[i] == nil {
				s.prepareNode(ctx, name)
			}
			return context.Cause(ctx)
		})
	})
	if err != nil {
		return err
	}
	if r.tried == nil {
		r.tried, r.failed = map[string]bool{}, map[string]error{}
	}
	for i, name := range names {
		r.tried[name], r.failed[name] = true, errs[i]
	}
	_, err = s.edit(ctx, func(record *scaling.Record) {
		for i, name := range names {
			if h := record.Hosts[name]; errs[i] != nil && h.Phase == scaling.Maintenance {
				h.Phase, h.Failure = scaling.Released, errs[i].Error()
				record.Hosts[name] = h
			}
		}
	})
	return err
}

// rejectedError says that the provider has rejected the autoscaler's password.
type rejectedError struct{ error }

// StartAll powers hosts on from a control-plane host, waits for their SSH servers, and returns the error of each. It does
// not need the Kubernetes API.
func StartAll(ctx context.Context, e *engine.Env, names []string, to event.Sink) []error {
	s, errs := session{e, to}, make([]error, len(names))
	if len(names) > 1 && e.Cluster.Spec.Spec.Provider.VSphere != nil { // A wrong password in parallel logins would lock the account.
		if err := s.powerOn(ctx, names[0]); errors.As(err, new(rejectedError)) {
			return slices.Repeat([]error{refusedError{err}}, len(names))
		}
	}
	_ = fanout.Each(ctx, len(names), names, func(i int, name string) error { // The caller notices a canceled context.
		errs[i] = s.startHost(ctx, name)
		return nil
	})
	return errs
}

func (s session) startHost(ctx context.Context, name string) error {
	e, began := s.Env, time.Now()
	settings, _ := e.Cluster.Spec.Autoscaled(name)
	timeout := cmp.Or(settings.StartTimeout, spec.DefaultStartTimeout)
	s.emit(event.Note, name, "starting the standby host")
	err := s.powerOn(ctx, name)
	if err == nil {
		err = s.wait(ctx, health.Condition{Name: "host has booted", Host: name, Timeout: timeout, Every: time.Second, Check: e.Rebooted(name, "", 0).Check})
	}
	if err == nil {
		return nil
	}
	s.emit(event.Warning, name, "cannot start: "+err.Error())
	if err = fmt.Errorf("cannot start: %v", err); time.Since(began) < timeout {
		return refusedError{err}
	}
	return err
}

// powerOn tries the next control-plane host if one is unreachable or does not have the autoscaler yet.
func (s session) powerOn(ctx context.Context, name string) error {
	const notFound = 127
	err := errors.New("no control-plane host is reachable")
	for _, from := range s.Cluster.APIHosts() {
		var h host.Host
		if h, err = s.Hosts.Get(from.Name); err != nil {
			return err
		}
		if _, err = h.Run(ctx, host.Cmd{Args: autoscaler.StartCommand(s.Cluster.Node(from), name), Root: true}); err == nil {
			return nil
		}
		if exit, ok := errors.AsType[*host.ExitError](err); ok && exit.Code == scaling.ExitLoginRejected {
			return rejectedError{errors.New(exit.Said())}
		} else if ok && exit.Code != notFound {
			return errors.New(exit.Said())
		}
	}
	return err
}

// prepareNode exchanges a new Node's startup taint for a cordon. The node procedure changes cordoned nodes first, and
// uncordons each after its test. A Node that registers later keeps the taint until the run applies its labels.
func (s session) prepareNode(ctx context.Context, name string) {
	h, stays := s.Cluster.Inventory.Get(name)
	if !stays {
		return
	}
	_ = s.wait(ctx, health.Condition{Name: "node Ready", Host: name, Timeout: nodeTimeout, Every: 500 * time.Millisecond, Check: func(ctx context.Context) error {
		n, err := s.Node(ctx, name)
		if err != nil {
			return err
		}
		if slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == scaling.UnregisteredTaint }) {
			if err := kube.Cordon(ctx, s.Kube, name); err != nil {
				return err
			}
			if err := s.Kube.SetNode(ctx, kubernetes.Node(s.Cluster.Node(h)).(resource.Node)); err != nil {
				return err
			}
		}
		for _, c := range gate.Working(s.Env, h) { // The host's baseline would excuse whatever is still starting.
			if err := c.Check(ctx); err != nil {
				return err
			}
		}
		return nil
	}})
}
