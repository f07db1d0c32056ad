package main

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	coreinformers "k8s.io/client-go/informers/core/v1"
	networkinginformers "k8s.io/client-go/informers/networking/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"
)

const (
	// gatherFor is how long events gather after a change, so that they become one; less after a quick change.
	gatherFor = time.Second
	// lookEvery is how often the rules are looked at while nothing happens: somebody may have deleted them.
	lookEvery = 30 * time.Second
)

// enforcer keeps the rules of a node as the policies of its cluster say.
type enforcer struct {
	node, guarded              string // guarded as in cluster
	pods, namespaces, policies cache.SharedIndexInformer
	sandboxes                  sandboxes
	events                     chan struct{} // has one when something has happened since the last change
	starts                     chan struct{} // the same for pods that start: they do not wait for more events
	table                      table
	health                     *health
}

func newEnforcer(client kubernetes.Interface, node string, s sandboxes, h *health) (*enforcer, error) {
	e := &enforcer{
		node:       node,
		pods:       coreinformers.NewPodInformer(client, metav1.NamespaceAll, 0, nil),
		namespaces: coreinformers.NewNamespaceInformer(client, 0, nil),
		policies:   networkinginformers.NewNetworkPolicyInformer(client, metav1.NamespaceAll, 0, nil),
		sandboxes:  s,
		events:     make(chan struct{}, 1),
		starts:     make(chan struct{}, 1),
		health:     h,
	}
	var errs []error
	for _, i := range []cache.SharedIndexInformer{e.pods, e.namespaces, e.policies} {
		_, err := i.AddEventHandler(cache.FilteringResourceEventHandler{FilterFunc: e.matters, Handler: e})
		errs = append(errs, err, i.SetTransform(trim), i.SetWatchErrorHandlerWithContext(e.watchFailed))
	}
	return e, errors.Join(errs...)
}

// trim returns what policies need of an object.
func trim(object any) (any, error) {
	switch o := object.(type) {
	case *corev1.Pod:
		return newPod(o), nil
	case *corev1.Namespace:
		kept := metav1.ObjectMeta{Name: o.Name, Labels: o.Labels, ResourceVersion: o.ResourceVersion}
		return &corev1.Namespace{ObjectMeta: kept}, nil
	case *networkingv1.NetworkPolicy:
		o.ManagedFields, o.Annotations = nil, nil
	}
	return object, nil
}

// matters reports whether rules can depend on an object: not on a pod elsewhere that has no address.
func (e *enforcer) matters(object any) bool {
	p, ok := object.(*pod)
	return !ok || len(p.addresses) > 0 || p.node == e.node
}

func (e *enforcer) OnAdd(any, bool) { notify(e.events) }

func (e *enforcer) OnDelete(any) { notify(e.events) }

// OnUpdate passes over most changes of pods: they are of their state.
func (e *enforcer) OnUpdate(before, after any) {
	old, ok := before.(*pod)
	if now, _ := after.(*pod); !ok || !now.like(old) {
		notify(e.events)
	}
}

func notify(events chan<- struct{}) {
	select {
	case events <- struct{}{}:
	default:
	}
}

// watchFailed notes why the API cannot be read. The client tries again by itself.
func (e *enforcer) watchFailed(ctx context.Context, r *cache.Reflector, err error) {
	cache.DefaultWatchErrorHandler(ctx, r, err)
	e.health.record(0, err)
}

// run enforces the policies from when all are known until ctx ends. The rules stay.
func (e *enforcer) run(ctx context.Context) {
	if _, err := dropped(); err != nil { // after a boot: pods may be there before the API has answered
		initial := newRuleset(e.guarded)
		initial.admitOnly(slices.Concat(slices.Collect(maps.Values(e.sandboxes.addresses()))...))
		if err := e.table.apply(ctx, initial); err != nil {
			klog.ErrorS(err, "Cannot install the initial nftables rules, so NetworkPolicies are not enforced on this node yet; will retry")
		}
	}
	var informers wait.Group
	defer informers.Wait()
	for _, i := range []cache.SharedIndexInformer{e.pods, e.namespaces, e.policies} {
		informers.StartWithContext(ctx, i.RunWithContext)
	}
	informers.Start(func() {
		e.sandboxes.watch(ctx, func() { notify(e.events); notify(e.starts) })
	})
	if cache.WaitForCacheSync(ctx.Done(), e.pods.HasSynced, e.namespaces.HasSynced, e.policies.HasSynced) {
		keep(ctx, e.health, e.events, e.starts, e.apply)
	}
}

// apply has the kernel enforce what the API says now. It returns how many pods are isolated.
func (e *enforcer) apply(ctx context.Context) (isolated int, err error) {
	c := cluster{
		pods:       items[*pod](e.pods),
		namespaces: items[*corev1.Namespace](e.namespaces),
		policies:   items[*networkingv1.NetworkPolicy](e.policies),
		guarded:    e.guarded,
	}
	addresses := e.sandboxes.addresses()
	for i, p := range c.pods {
		if own := addresses[p.Namespace+"/"+p.Name]; own != nil && p.node == e.node {
			p := *p
			p.addresses, c.pods[i] = own, &p
		}
	}
	want := compile(e.node, c)
	return want.isolated, e.table.apply(ctx, want)
}

func items[T any](i cache.SharedIndexInformer) (out []T) {
	for _, o := range i.GetStore().List() {
		out = append(out, o.(T))
	}
	return out
}

// keep calls apply until ctx ends: after events, and at least every lookEvery. What fails is tried again, at growing
// intervals. After the first success it tells systemd that the program is ready.
func keep(ctx context.Context, h *health, events, starts <-chan struct{}, apply func(context.Context) (int, error)) {
	patience := wait.Backoff{Duration: time.Second, Factor: 2, Steps: 10, Cap: lookEvery}
	retry, problem := patience, "none, but no success yet"
	for {
		began := time.Now()
		isolated, err := apply(ctx)
		if ctx.Err() != nil {
			return
		}
		h.record(isolated, err)
		if err != nil {
			if problem != err.Error() {
				klog.ErrorS(err, "Cannot update the rules")
			}
			problem = err.Error()
			pause(ctx, retry.Step(), nil)
			continue
		}
		if problem != "" {
			klog.InfoS("The rules are up to date", "isolatedPods", isolated)
			if _, err := daemon.SdNotify(false, daemon.SdNotifyReady); err != nil {
				klog.ErrorS(err, "Cannot tell systemd that the program is ready")
			}
		}
		retry, problem = patience, ""
		pause(ctx, min(9*time.Since(began), gatherFor), starts)
		pause(ctx, lookEvery, events)
	}
}

// pause returns after a time, earlier when there is an event or ctx ends.
func pause(ctx context.Context, d time.Duration, events <-chan struct{}) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	case <-events:
	}
}
