package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/autoscaler/build/1/power"
	"clusterctl/components/autoscaler/build/1/scaling"
)

// stop deletes the Node only after the machine is off.
func (s *supervisor) stop(ctx context.Context) error {
	if left, err := s.leaveLoadBalancers(ctx); !left {
		return err
	}
	switch err := s.powerOff(ctx); {
	case err != nil && s.host.Failure == "":
		return s.report(ctx, scaling.CannotStop+err.Error())
	case !s.off:
		return nil
	case s.host.Stuck():
		return s.report(ctx, "")
	case s.host.Claim != "":
		return s.update(ctx, func(h *scaling.Host) { h.Claim = "" })
	case s.node != nil:
		return s.deleteNode(ctx)
	case len(s.claims) > 0: // Such a claim would delete the host's next Node.
		return nil
	}
	return s.enter(ctx, scaling.Standby)
}

// leaveLoadBalancers reports whether the node is no longer a target of any Service.
func (s *supervisor) leaveLoadBalancers(ctx context.Context) (bool, error) {
	var services corev1.ServiceList
	err := errors.Join(s.cached.List(ctx, &services), s.patchNode(ctx, func(n *corev1.Node) {
		if !metav1.HasLabel(n.ObjectMeta, corev1.LabelNodeExcludeBalancers) {
			metav1.SetMetaDataLabel(&n.ObjectMeta, corev1.LabelNodeExcludeBalancers, scaling.Name)
			s.since = time.Now()
		}
	}))
	target := s.node != nil && slices.ContainsFunc(services.Items, func(v corev1.Service) bool { return v.Spec.Type == corev1.ServiceTypeLoadBalancer })
	return err == nil && (!target || time.Since(s.since) >= deregisterTime), err
}

// powerOff requests the stop until the machine is off, and then sets s.off.
func (s *supervisor) powerOff(ctx context.Context) error {
	if s.off && time.Since(s.queried) < maxPoll/3 { // The remaining steps take a round each.
		return nil
	}
	state, err := s.state(ctx)
	// A machine that seems to be off may only be unreachable, so its Node stays until its stop command has succeeded.
	if s.requested.IsZero() && len(s.machine.Start) > 0 || len(s.machine.Stop) > 0 && s.stopErr != nil && s.node != nil {
		state = power.On
	}
	if s.off = err == nil && state == power.Off; err != nil || s.off {
		return err
	}
	if state == power.On && time.Since(s.requested) > repeatStop {
		s.requested, s.stopErr = time.Now(), s.requestStop(ctx)
		return s.stopErr
	}
	if time.Since(s.since) > deregisterTime+s.machine.StartTimeout {
		return fmt.Errorf("the machine is still on after %s", s.machine.StartTimeout)
	}
	return nil
}

func (s *supervisor) requestStop(ctx context.Context) error {
	if err := s.power.CanStart(ctx, s.machine); err != nil {
		return fmt.Errorf("the machine could not be started again: %w", err)
	}
	if err := s.patchNode(ctx, func(n *corev1.Node) { metav1.SetMetaDataAnnotation(&n.ObjectMeta, scaling.PowerOffAnnotation, "true") }); err != nil {
		return err
	}
	return s.power.Stop(ctx, s.machine)
}
