package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	karpv1 "sigs.k8s.io/karpenter/pkg/apis/v1"

	"clusterctl/components/autoscaler/build/1/power"
	"clusterctl/components/autoscaler/build/1/scaling"
)

// supervisor carries out the phases of one host.
type supervisor struct {
	*fleet
	machine scaling.Machine

	// The host in the current round. node is nil if the host has no Node.
	host   scaling.Host
	node   *corev1.Node
	claims []karpv1.NodeClaim
	use    usage

	// When this process first saw the current phase, and when it last sent a power request and a query in it.
	since, requested, queried time.Time
	stopErr                   error // of the last request to stop
	off                       bool  // the machine was off at the last query
}

func (s *supervisor) step(ctx context.Context, o observation) (err error) {
	ctx, cancel := context.WithTimeout(ctx, powerTimeout)
	defer cancel()
	name := s.machine.Name
	h, known := o.record.Hosts[name]
	if h.Phase != s.host.Phase {
		*s = supervisor{fleet: s.fleet, machine: s.machine, since: time.Now()}
	}
	s.host, s.node, s.claims = h, nil, o.claimsOf(name)
	if i := slices.IndexFunc(o.nodes.Items, func(n corev1.Node) bool { return n.Name == name }); i >= 0 {
		s.node = o.nodes.Items[i].DeepCopy()
	}
	if s.use, err = s.usage(ctx, o.volumes.Items); err != nil {
		return err
	}
	if err := s.detach(ctx); err != nil || !known {
		return err
	}
	if err := s.syncNode(ctx); err != nil {
		return err
	}
	switch h.Phase {
	case scaling.Standby:
		return s.standBy(ctx, o.unlocked)
	case scaling.Starting:
		return s.start(ctx)
	case scaling.Running, scaling.Draining:
		return s.followClaim(ctx)
	case scaling.Stopping:
		if !h.Stuck() || o.unlocked > resumeAfter { // A run treats a stuck host as running.
			return s.stop(ctx)
		}
	case scaling.Released:
		return s.takeOver(ctx)
	case scaling.Maintenance:
		if min(o.unlocked, time.Since(s.since)) > abandonAfter && h.Claim == "" {
			return s.enter(ctx, scaling.Released)
		}
	}
	return nil
}

// update changes the host's entry if its phase and claim are still those of this round.
func (s *supervisor) update(ctx context.Context, change func(*scaling.Host)) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute) // It also records that a power request timed out.
	defer cancel()
	return s.edit(ctx, s.machine.Name, func(h *scaling.Host) error {
		if h.Phase != s.host.Phase || h.Claim != s.host.Claim {
			return errChanged
		}
		change(h)
		return nil
	})
}

func (s *supervisor) enter(ctx context.Context, phase scaling.Phase) error {
	return s.update(ctx, func(h *scaling.Host) { h.Phase = phase })
}

// state queries the machine, and does so less often the longer a phase lasts. Between queries, the state is Changing.
func (s *supervisor) state(ctx context.Context) (power.State, error) {
	if time.Since(s.queried) < min(time.Since(s.since)/4, maxPoll) {
		return power.Changing, nil
	}
	s.queried = time.Now()
	return s.power.State(ctx, s.machine)
}

// standBy handles a Node that should not exist. It comes from a backup, or the machine has booted by itself. Such a host
// remains available, and is stopped if no pod needs it.
func (s *supervisor) standBy(ctx context.Context, unlocked time.Duration) error {
	if s.node == nil {
		if s.since = time.Now(); s.use.volume != "" && s.host.Available(time.Now()) {
			return s.createClaim(ctx)
		}
		return nil
	}
	switch state, err := s.state(ctx); {
	case err != nil:
		return err
	case state == power.Off:
		return s.deleteNode(ctx)
	case state == power.On && (s.use.keep != "" && s.host.Installed.Revision != "" || min(unlocked, time.Since(s.since)) > abandonAfter):
		return s.enter(ctx, scaling.Released)
	}
	return nil
}

func (s *supervisor) start(ctx context.Context) (err error) {
	switch {
	case ready(s.node):
		return s.update(ctx, func(h *scaling.Host) { h.Phase, h.Failure = scaling.Running, "" })
	case time.Since(s.since) > s.machine.StartTimeout:
		err = fmt.Errorf("its node was not Ready within %s", s.machine.StartTimeout)
	case time.Since(s.requested) > max(repeatStart, time.Since(s.since)/4):
		first := s.requested.IsZero()
		s.requested = time.Now()
		if _, err = power.Request(ctx, s.power, s.machine, power.On); !first || errors.Is(err, context.Canceled) {
			return err
		}
	}
	if err == nil {
		return nil
	}
	// Without its host, the claim is deleted in the next round. Karpenter then chooses another host.
	return s.update(ctx, func(h *scaling.Host) {
		failStart(h, err)
		h.Claim = ""
	})
}

// followClaim notices that Karpenter drains the host, or that its claim was removed by force.
func (s *supervisor) followClaim(ctx context.Context) error {
	i := slices.IndexFunc(s.claims, func(c karpv1.NodeClaim) bool { return c.Name == s.host.Claim })
	if i >= 0 {
		if s.claims[i].DeletionTimestamp != nil && s.host.Phase == scaling.Running {
			return s.enter(ctx, scaling.Draining)
		}
		if s.host.Phase == scaling.Running {
			return nil
		}
		failure, err := s.obstacle(ctx)
		return errors.Join(err, s.report(ctx, failure))
	}
	if err := s.live.Get(ctx, client.ObjectKey{Name: s.host.Claim}, &karpv1.NodeClaim{}); !apierrors.IsNotFound(err) {
		return err
	}
	return s.update(ctx, func(h *scaling.Host) { h.Phase, h.Claim, h.Failure = scaling.Released, "", "" })
}

func (s *supervisor) report(ctx context.Context, failure string) error {
	if failure == s.host.Failure {
		return nil
	}
	return s.update(ctx, func(h *scaling.Host) { h.Failure = failure })
}

// takeOver hands a host in use to Karpenter, and stops any other. The taint precedes the last look at the host's pods.
func (s *supervisor) takeOver(ctx context.Context) error {
	switch {
	case s.node == nil:
	case len(s.use.pods) > 0 || s.use.keep != "" || s.node.Annotations[karpv1.DoNotDisruptAnnotationKey] == "true":
		if s.host.Node.ProviderID != s.node.Spec.ProviderID {
			return nil // The record has it in the next round.
		}
		// The label tells Karpenter that the Node needs no startup taint.
		if err := s.patchNode(ctx, func(n *corev1.Node) { metav1.SetMetaDataLabel(&n.ObjectMeta, karpv1.NodeRegisteredLabelKey, "true") }); err != nil {
			return err
		}
		return s.createClaim(ctx)
	case !slices.ContainsFunc(s.node.Spec.Taints, isDisrupted):
		return s.patchNode(ctx, func(n *corev1.Node) { n.Spec.Taints = append(n.Spec.Taints, karpv1.DisruptedNoScheduleTaint) })
	}
	return s.enter(ctx, scaling.Stopping)
}

// createClaim asks Karpenter for this very host.
func (s *supervisor) createClaim(ctx context.Context) error {
	if len(s.claims) > 0 {
		return nil
	}
	pool := nodePool(s.machine, s.host, false)
	claim := pool.Spec.Template.ToNodeClaim()
	if s.node != nil { // Its CNI is already running.
		claim.Spec.StartupTaints = nil
	}
	claim.Name, claim.Labels[karpv1.NodePoolLabelKey], claim.Labels[classLabel] = pool.Name, pool.Name, className
	return client.IgnoreAlreadyExists(s.live.Create(ctx, claim))
}
