// Package disruption protects workloads while their nodes are drained, restarted, rebooted or removed. Every operation
// that disrupts nodes calls the same Guard.
package disruption

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// apiTimeout is how long the API may be unavailable, for example after its only server has restarted.
const apiTimeout = 2 * time.Minute

// errStopped refuses a node after the disruption of another node has failed.
var errStopped = errors.New("the rollout was stopped")

// Node describes the disruption of one node.
type Node struct {
	Name    string
	Drained bool // its pods are evicted
	Reboots bool // all of its containers may stop
	Removed bool // its machine is removed or recreated
	Urgent  bool // its etcd member is down, so it does not wait for the workloads of other nodes
}

// onlyRestarts reports whether the node's pods keep running.
func (n Node) onlyRestarts() bool { return !n.Drained && !n.Reboots && !n.Removed }

// Guard admits the disruptions of one run. It is safe for concurrent use. A nil Guard admits everything.
type Guard struct {
	API     func() *kube.Client // the run's current client
	Spec    *spec.Cluster
	Command Command
	Events  event.Sink
	// Lost reports whether the run removes a node that it cannot reach, or has found the node unhealthy. It may be nil.
	Lost func(node string) bool
	// ExcludesOutage returns an error if the limits of the run forbid an outage of a Deployment. It may be nil.
	ExcludesOutage func(deployment types.NamespacedName) error
	// Opening has nodes as a later step of the run leaves them. No wait counts on a pod that needs such a step.
	Opening []*corev1.Node

	resuming    fanout.Mutex  // held while the disruptions of earlier runs are settled
	writes      fanout.Shared // of the ConfigMap
	evaluations sync.Map      // a *fanout.Shared for each check of objects, by name

	mu         sync.Mutex
	records    map[string]*record                 // nil until loaded; a stored record is never modified
	unsaved    map[string]bool                    // the records that the ConfigMap lacks
	active     map[string]*record                 // the nodes between Begin and End or Release
	ended      []endedNode                        // in the order of their ends
	admissions map[string]context.CancelCauseFunc // in progress, by node
	failed     bool                               // a disruption has failed, so no further node is admitted
	passed     map[string]bool                    // the nodes that the current rollout has updated
	outlook    Outlook
}

// Order begins a rollout. It returns the hosts, with those first that an earlier run left drained. These count as active at
// once, so that no other host waits for their workloads before they can be uncordoned.
func (g *Guard) Order(ctx context.Context, phase string, hosts []inventory.Host) ([]inventory.Host, error) {
	if g == nil {
		return hosts, nil
	}
	if err := g.load(ctx, phase); err != nil {
		return nil, err
	}
	g.mu.Lock()
	g.passed = nil
	g.mu.Unlock()
	var first, rest []inventory.Host
	for _, h := range hosts {
		r, err := g.stillDrained(ctx, phase, h.Name)
		if err != nil {
			return nil, err
		}
		if r == nil {
			rest = append(rest, h)
			continue
		}
		if err := g.activate(h.Name, r); err != nil {
			return nil, err
		}
		first = append(first, h)
	}
	return append(first, rest...), nil
}

// stillDrained returns the record of a node that an earlier run drained and that has taken no pods since, or nil.
func (g *Guard) stillDrained(ctx context.Context, phase, name string) (*record, error) {
	r := g.record(name)
	if !r.midway() {
		return nil, nil
	}
	node, err := g.node(ctx, phase, name)
	if err != nil || node == nil || inService(node) {
		return nil, err
	}
	return r, nil
}

// Begin returns when a node may be disrupted. It waits for the disruptions of earlier runs to end, and for the checks of the
// spec. If the node's workloads cannot spare it beside the active nodes, the error is ErrPostponed. Before a drain, Begin runs
// the hook and cordons the node. After a successful Begin, the caller must call End, Abort, Release or Forget.
func (g *Guard) Begin(ctx context.Context, phase string, n Node) (err error) {
	if g == nil {
		return nil
	}
	defer func() {
		if err != nil && !errors.Is(err, ErrPostponed) {
			g.Abort(n.Name)
		}
	}()
	if err := g.load(ctx, phase); err != nil {
		return err
	}
	earlier, err := g.stillDrained(ctx, phase, n.Name)
	if err != nil {
		return err
	}
	if earlier != nil && earlier.Removed == n.Removed {
		return g.activate(n.Name, earlier)
	}
	claimed, err := g.admit(ctx, phase, n)
	if err != nil {
		return err
	}
	return g.start(ctx, phase, n, claimed)
}

// Resume is called instead of Begin for a node that an earlier run has already disrupted.
func (g *Guard) Resume(ctx context.Context, phase, name string) error {
	if g == nil {
		return nil
	}
	if err := g.load(ctx, phase); err != nil {
		return err
	}
	return g.activate(name, cmp.Or(g.record(name), &record{}))
}

// End is called when a node is back in service. It runs the hook that follows an uncordon, and waits until the node's
// workloads have recovered. After a reboot, only pods whose containers have restarted count as ready.
func (g *Guard) End(ctx context.Context, phase string, name string, rebooted bool) (err error) {
	if g == nil {
		return nil
	}
	defer func() {
		if err != nil {
			g.Abort(name)
		} else {
			g.Release(name)
		}
	}()
	if err := g.load(ctx, phase); err != nil {
		return err
	}
	r := g.record(name)
	if r == nil {
		return nil
	}
	if !rebooted {
		next := *r
		next.Containers, r = nil, &next
	}
	return g.settle(ctx, phase, name, r, true)
}

// Abort is called when a node's disruption has failed. No further node is admitted, and the next run resumes this one.
func (g *Guard) Abort(name string) {
	if g == nil {
		return
	}
	g.mu.Lock()
	g.failed = true
	for _, cancel := range g.admissions {
		cancel(errStopped)
	}
	g.mu.Unlock()
	g.Release(name)
}

// Release is called instead of End for a node that is removed. The next Begin waits for its workloads.
func (g *Guard) Release(name string) {
	if g == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if r := g.active[name]; r != nil {
		g.ended = append(g.ended, endedNode{name, r})
		delete(g.active, name)
	}
}

// Forget drops the disruption of a node that the run has lost, so that it blocks no other node.
func (g *Guard) Forget(ctx context.Context, phase, name string) {
	if g != nil && g.load(ctx, phase) == nil {
		g.store(ctx, phase, name, nil)
		g.Release(name)
	}
}

// Hold waits for earlier disruptions and for the checks of the spec, before pods are restarted without their nodes.
func (g *Guard) Hold(ctx context.Context, phase string) error {
	if err := g.load(ctx, phase); err != nil {
		return err
	}
	if err := g.resumeOthers(ctx, phase, Node{}); err != nil {
		return err
	}
	return health.Wait(ctx, g.checks(""), phase, g.Events)
}

// resumeOthers settles the unfinished disruptions of the nodes that are not active.
func (g *Guard) resumeOthers(ctx context.Context, phase string, next Node) error {
	for name, r := range g.inactive() {
		if name == next.Name || next.Urgent {
			continue
		}
		if err := g.resume(ctx, phase, name, r); err != nil {
			return err
		}
	}
	return nil
}

// node returns a Node, or nil if it does not exist.
func (g *Guard) node(ctx context.Context, phase, name string) (node *corev1.Node, err error) {
	err = g.retry(ctx, phase, name, func(ctx context.Context) (err error) {
		if node, err = g.API().CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{}); apierrors.IsNotFound(err) {
			node, err = nil, nil
		}
		return err
	})
	return node, err
}

func (g *Guard) retry(ctx context.Context, phase, host string, query func(context.Context) error) error {
	return health.Wait(ctx, []health.Condition{{Name: "workloads listed", Host: host, Timeout: apiTimeout, Every: time.Second, Check: query}}, phase, g.Events)
}
