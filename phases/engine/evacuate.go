package engine

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/drain"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine/apply"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/provision/event"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Evacuate drains a node for good.
func (e *Env) Evacuate(ctx context.Context, node, phase string, to event.Sink) error {
	d := Disruption{Host: inventory.Host{Name: node}, AffectsPods: true, Drain: new(e.Evacuation(phase)), Leaves: true}
	d.Drain.UntilSilent = !e.Cluster.Hosts[node].Condition.Responds() // A Node stays Ready for a minute after a power cut.
	return Rollout{Env: e, Phase: phase, Events: to}.Disrupt(ctx, d)
}

// withdraw takes a node that leaves out of the cloud's load balancers. No pod moves to a node that leaves after it.
func (e *Env) withdraw(ctx context.Context, node string) error {
	for _, l := range e.Cluster.LeaveWith(node) {
		if err := kube.Cordon(ctx, e.Kube, l.Host.Name); err != nil {
			return err
		}
	}
	if !e.Cluster.Spec.Spec.Provider.CloudControlled() {
		return nil
	}
	return kube.ExcludeFromLoadBalancers(ctx, e.Kube, node)
}

// awaitDetach gives the volumes of a drained node time to detach while its kubelet runs. Without the kubelet, Kubernetes
// waits for six minutes, and pods that need the volumes start nowhere meanwhile.
func (e *Env) awaitDetach(ctx context.Context, node, phase string, to event.Sink) {
	if err := e.detached(ctx, node, phase, to); err != nil && ctx.Err() == nil {
		if waited, ok := errors.AsType[*health.Error](err); ok {
			err = waited.Err
		}
		to.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: phase, Host: node,
			Text: "stopped waiting for volumes to detach", Err: fmt.Errorf("%w; pods that use the volumes can take several minutes to start on other nodes", err)})
	}
}

func (e *Env) drainOptions(phase string) drain.Options {
	policy := e.Cluster.Spec.Spec.UpgradePolicy
	return drain.Options{Timeout: e.Cluster.Spec.DrainTimeout(), Stuck: drain.Policy(policy.StuckBudget), WaitFor: policy.WaitForPods, Phase: phase,
		MaxGrace: e.Cluster.Spec.MaxGracePeriod(), Surge: drain.SurgeOf(e.Cluster.Spec)}
}

// The time that the scheduler gets to place a replacement pod. A node that was just uncordoned keeps its taint for a moment,
// and a standby host has to boot.
const (
	schedulingTimeout = 5 * time.Second
	standbyTimeout    = 2 * time.Minute
)

// surge returns the time limits for the replacements of a node's pods.
func (e *Env) surge(node string) *drain.Surge {
	c, s := e.Cluster, drain.SurgeOf(e.Cluster.Spec)
	if e.Guard != nil {
		s.Excludes = e.Guard.ExcludesOutage
	}
	if e.Guard.AwaitsWorkloads(node) {
		s.Required = c.Spec.WorkloadTimeout()
		s.Optional = func(deployment types.NamespacedName) bool {
			return c.Spec.SkipsWait(spec.WorkloadsCheck, deployment.String())
		}
	}
	switch {
	case slices.ContainsFunc(c.Inventory.Hosts, func(h inventory.Host) bool { return c.OnStandby(h.Name) }):
		s.Scheduling = standbyTimeout
	case c.Refuge(node) == cluster.RefugeAvailable:
		s.Scheduling = schedulingTimeout
	}
	return s
}

// Evacuation returns the options for a drain that the run cannot do without. If pods block it, the policy to skip the
// node stops the run.
func (e *Env) Evacuation(phase string) drain.Options {
	o := e.drainOptions(phase)
	if o.Stuck == drain.Skip {
		o.Stuck = drain.Stop
	}
	return o
}

// evacuateAll drains nodes that leave the cluster.
func (e *Env) evacuateAll(ctx context.Context, phase string, steps []plan.Step, to event.Sink, done func(plan.Step)) error {
	for _, s := range steps {
		if err := e.Evacuate(ctx, s.Want.(resource.NoPods).Node, phase, to); err != nil {
			return err
		}
		done(s)
	}
	return nil
}

const (
	heldTimeout   = 20 * time.Second // for others to let go of a node object that is being deleted
	detachTimeout = 2 * time.Minute  // for drivers to detach volumes from a node without pods
)

// removeNodes deletes node objects and sees that they are gone. One that cannot go keeps no other host from
// leaving, and the run ends with a *LeftError; but a host of the spec must not start with it, since its kubelet
// would take the old object for its own.
func (e *Env) removeNodes(ctx context.Context, phase string, steps []plan.Step, to event.Sink, done func(plan.Step)) error {
	for _, s := range steps {
		name := s.Key.Name
		_, stays := e.Cluster.Inventory.Get(name)
		var err error
		if !stays {
			err = e.volumesAdvice(name, e.detached(ctx, name, phase, to))
		}
		if err != nil && ctx.Err() == nil { // The run drops the host from the state, but keeps its Node.
			if failed := kube.MarkRemoved(ctx, e.Kube, name); failed != nil {
				return errors.Join(err, failed)
			}
		}
		if err == nil {
			err = e.removeNode(ctx, name, types.UID(s.Have.Digest), phase, to)
		}
		switch {
		case err == nil:
			done(s)
		case stays || ctx.Err() != nil:
			return err
		default:
			e.without(name, err)
		}
	}
	return nil
}

func (e *Env) removeNode(ctx context.Context, name string, id types.UID, phase string, to event.Sink) error {
	err := health.Wait(ctx, []health.Condition{{Name: "node object is gone", Host: name, Timeout: heldTimeout, Every: 250 * time.Millisecond,
		Check: func(ctx context.Context) error {
			err := e.Kube.RemoveNode(ctx, name, id)
			if errors.As(err, new(*kube.HeldError)) && !e.Cluster.HasAutoscaler() {
				return errors.Join(err, kube.DropScalingFinalizer(ctx, e.Kube, name))
			}
			return err
		},
	}}, phase, to)
	if _, held := errors.AsType[*kube.HeldError](err); held {
		return remedy.With(err, remedy.Do("if no controller will remove the node's finalizers, remove them manually").Run("clusterctl", "kubectl", e.Cluster.Spec.Path, "--", "patch", "node", name, "--type=merge", "-p", "{\"metadata\":{\"finalizers\":null}}"))
	}
	return err
}

// detached waits until no volume is attached to a node, unless nobody will detach those that are.
func (e *Env) detached(ctx context.Context, name, phase string, to event.Sink) error {
	var left []kube.Attachment
	return health.Wait(ctx, []health.Condition{{Name: "volumes are detached", Host: name, Timeout: detachTimeout, Every: time.Second,
		Check: func(ctx context.Context) (err error) {
			left, err = kube.Attachments(ctx, e.Kube, func(node string) bool { return node == name })
			if err == nil && len(left) > 0 {
				return &attachedError{left}
			}
			return err
		},
		GiveUp: func(context.Context) error {
			if len(left) == 0 || slices.ContainsFunc(left, func(a kube.Attachment) bool { return !a.Orphaned }) {
				return nil
			}
			return errors.New("the CSI driver is not registered in the cluster")
		},
	}}, phase, to)
}

// volumesAdvice adds to an error of detached that the node object stays: without it the driver asks nobody, and the
// volume's pod may start nowhere. That a host which cannot be reached is off, only people know.
func (e *Env) volumesAdvice(name string, err error) error {
	attached, ok := errors.AsType[*attachedError](err)
	if !ok {
		return err
	}
	err = fmt.Errorf("%w; the Node object is kept until the volumes are detached", err)
	orphans := slices.DeleteFunc(slices.Clone(attached.volumes), func(a kube.Attachment) bool { return !a.Orphaned })
	if len(orphans) > 0 {
		return &remedy.Error{Err: err, Remedy: Disown(e.Cluster.Spec.Path, orphans)}
	}
	return remedy.With(err, remedy.Do("if the machine is permanently shut down, taint the node").Run("clusterctl", "kubectl", e.Cluster.Spec.Path, "--", "taint", "node", name, "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute").
		Then("then run \"up\" again"))
}

// Disown is what helps with volumes that no driver will detach; spec is the path of the cluster's. A record that Kubernetes
// has not asked to go yet outlives its finalizers.
func Disown(spec string, orphans []kube.Attachment) remedy.Steps {
	names := make([]string, len(orphans))
	for i, a := range orphans {
		names[i] = a.Name
	}
	return remedy.Do("if the CSI driver was permanently removed, delete the VolumeAttachment manually").Run("clusterctl", "kubectl", spec, "--", "patch", "volumeattachment").Args(names...).Args("--type=merge", "-p", "{\"metadata\":{\"finalizers\":null}}").
		Then("then").Run("clusterctl", "kubectl", spec, "--", "delete", "volumeattachment").Args(names...).Args("--ignore-not-found")
}

// attachedError names the volumes that are attached to a node.
type attachedError struct{ volumes []kube.Attachment }

func (e *attachedError) Error() string {
	names := make([]string, len(e.volumes))
	for i, a := range e.volumes {
		names[i] = fmt.Sprintf("%s (driver %s)", a.Name, a.Driver)
	}
	if len(names) == 1 {
		return "VolumeAttachment " + names[0] + " still exists"
	}
	return "VolumeAttachments " + strings.Join(names, ", ") + " still exist"
}

// schedule does a step about where pods may go.
func (e *Env) schedule(ctx context.Context, phase string, s plan.Step, to event.Sink) error {
	if pod, ok := s.Want.(resource.ProxyPod); ok {
		return e.blame(ctx, apply.ProxyPod(ctx, e.Kube, pod, phase, to))
	}
	return e.blame(ctx, kube.Uncordon(ctx, e.Kube, s.Key.Host))
}

// remedied adds the remedy for each obstacle of a drain. others names the policies that would let the run continue.
func remedied(err error, policy, others string) error {
	stuck, ok := errors.AsType[*drain.StuckError](err)
	if !ok || policy == string(drain.Skip) || policy != string(drain.Stop) && !stuck.Has(drain.Unreplaced) && !stuck.Has(drain.Excluded) {
		return err
	}
	err = fmt.Errorf("%w; node %s stays cordoned", err, stuck.Node)
	switch {
	case stuck.Has(drain.Excluded):
		return remedy.With(err, remedy.Do("make room for a second pod, and run the same command again").
			Then("to accept the outage, add downtime to --allow").
			Then("for a saved plan, give the Deployment the strategy Recreate and plan again"))
	case stuck.Has(drain.Unreplaced):
		return remedy.With(err, remedy.Do("fix the Deployment, or give it the strategy Recreate if it cannot run two pods").
			Then("then run the same command again").
			Then("to evict its pod anyway, add --skip-check workloads:NAMESPACE/NAME"))
	case stuck.Has(drain.Finalizer):
		return remedy.With(err, remedy.Do("restore the controller that owns the finalizer, or remove the finalizer from the pod").Then("then run the same command again"))
	case stuck.Has(drain.Shutdown):
		return remedy.With(err, remedy.Do("check the kubelet's log on the node for a container that does not stop or a volume that does not unmount").Then("then run the same command again"))
	case stuck.Has(drain.Admission) && (stuck.Has(drain.Protected) || stuck.Has(drain.Overlapping)):
		return remedy.With(err, remedy.Do("make the admission webhook or policy allow the eviction and relax the PodDisruptionBudgets, then run the same command again").
			Then("or set spec.upgradePolicy.stuckBudget to %s", others))
	case stuck.Has(drain.Admission):
		return remedy.With(err, remedy.Do("make the admission webhook or policy allow the eviction, then run the same command again").Then("or set spec.upgradePolicy.stuckBudget to %s", others))
	}
	return remedy.With(err, remedy.Do("move the blocking pods or relax their PodDisruptionBudgets, then run the same command again").Then("or set spec.upgradePolicy.stuckBudget to %s", others))
}

// vacate takes the cluster off a host, and to is told of the files beside its own that stay. A host that left, and that
// another cluster has by now, is not touched.
func (e *Env) vacate(ctx context.Context, h host.Host, v resource.Vacant, phase string, to event.Sink) error {
	warn := func(text string, err error) {
		to.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: phase, Host: v.Host, Text: text, Err: err})
	}
	if !e.Cluster.Teardown {
		// Its node object may be held for long, and pods that came to it meanwhile would start nowhere.
		if err := kube.Cordon(ctx, e.Kube, v.Host); err != nil {
			warn("cannot cordon the node, so new pods might be scheduled on it", err)
		}
	}
	foreign, err := apply.Remove(ctx, h, v)
	for _, path := range foreign {
		warn(path+" was kept: this cluster did not install it", nil)
	}
	if h, _ := e.Cluster.Known().Get(v.Host); err == nil && !v.Reinstall && e.Cluster.Spec.Spec.Provider.SSH != nil && h.Role != inventory.Etcd && !e.Cluster.Network().Brought() {
		warn("the CNI may have left eBPF programs, IP sets or routing rules in the kernel; "+remedy.Do("reboot the host before you reuse it").String(), nil)
	}
	if _, named := e.Cluster.Inventory.Get(v.Host); !named && errors.Is(err, apply.ErrOther) {
		return nil
	}
	return err
}
