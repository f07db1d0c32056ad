package rekey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/access"
	"clusterctl/pki"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

const (
	// restartLimit is how long the restart of pods may delay a revocation.
	restartLimit = 15 * time.Minute
	// stallLimit ends that wait earlier if the number of old pods has stopped falling.
	stallLimit       = 2 * time.Minute
	restartPoll      = 2 * time.Second
	parallelRestarts = 16
	surveyTimeout    = time.Minute // for listing the old pods once
)

// restartPodsInTime gives the new CA to as many pods as it can. Only the operator's own checks, an interruption or
// another run make it fail.
func (o *Rotator) restartPodsInTime(ctx context.Context) error {
	return o.Inspect(ctx, func(e *access.Clients) error {
		to, stop := o.Progress()
		defer stop()
		if err := o.BeforeRestart(ctx, e, to); err != nil {
			o.RestartFailed(ctx, err)
			return err
		}
		r := newRestarter(e.Kube, e.Cluster.Secrets)
		err := r.run(ctx, o.overtaken, to)
		switch {
		case ctx.Err() != nil:
			o.RestartFailed(ctx, context.Cause(ctx))
			return context.Cause(ctx)
		case errors.Is(err, errOvertaken):
			return onlyOvertaken(err)
		case err != nil:
			to.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: "pods", Text: "the revocation continues, although not all pods have restarted", Err: err})
		}
		return nil
	})
}

// restarter replaces the pods that lack the new CA. A workload that refuses or stalls delays no other one.
type restarter struct {
	api         *kube.Client
	authorities []byte
	since       time.Time // pods that started earlier have tokens of the previous key

	published  map[string]kube.RootCA
	strategies map[kube.Workload]kube.Strategy
	restarted  map[kube.Workload]bool
	daemons    daemonRoller
	ready      map[types.UID]int // the ready pods of each controller before its first eviction
}

func newRestarter(api *kube.Client, keys *pki.Secrets) *restarter {
	return &restarter{
		api: api, authorities: keys.Chains(pki.ClusterCA), since: keys.TokensSince(),
		restarted: map[kube.Workload]bool{}, daemons: daemonRoller{}, ready: map[types.UID]int{},
	}
}

// run returns nil if no pod that could be replaced is left.
func (r *restarter) run(ctx context.Context, giveUp func(context.Context) error, to event.Sink) error {
	limit := timescale.Of(ctx, restartLimit)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("the limit of %s has passed", limit))
	defer cancel()
	wait := func(name string, check func(context.Context) error) error {
		return health.Wait(ctx, []health.Condition{{Name: name, Check: check, Timeout: stallLimit, Every: restartPoll, GiveUp: giveUp}}, "pods", to)
	}
	late := wait("new CA published to all namespaces", r.checkPublished)
	if errors.Is(late, errOvertaken) {
		return late
	}
	lag := afterTrustLag(func(context.Context) error { return nil }, func() bool { return true })
	if err := wait("new CA available to the kubelets", lag); err != nil {
		return err
	}
	return cmp.Or(wait("pods restarted with the new CA", r.advance), late)
}

// checkPublished fails while Kubernetes has yet to update the ConfigMap of a namespace.
func (r *restarter) checkPublished(ctx context.Context) error {
	published, err := r.api.RootCAs(ctx, metav1.NamespaceAll, r.authorities)
	if err != nil {
		return err
	}
	r.published = published
	late := slices.DeleteFunc(slices.Sorted(maps.Keys(published)), func(namespace string) bool {
		return !published[namespace].Outdated || published[namespace].Immutable
	})
	if len(late) == 0 {
		return nil
	}
	return health.Remaining(len(late), fmt.Errorf("these namespaces have not received the new CA: %s", prose.Few(late)))
}

// advance takes the next step for each workload, and fails while old pods are left that can be replaced.
func (r *restarter) advance(ctx context.Context) (err error) {
	if r.strategies == nil {
		if r.strategies, err = r.api.Strategies(ctx); err != nil {
			return err
		}
	}
	old, daemons := map[kube.Workload]int{}, map[kube.Workload]string{}
	rolled, evicted := map[kube.Workload]bool{}, map[kube.Workload]*corev1.Pod{}
	err = r.api.EachDistrusting(ctx, r.authorities, r.since, func(w kube.Workload, p *corev1.Pod) {
		method := restartMethodOf(w, r.strategies[w], p)
		if method == never || r.published[p.Namespace].Outdated { // A new pod would get the previous CA again.
			return
		}
		old[w]++
		switch {
		case method == byRollout && !r.restarted[w]:
			rolled[w] = true
		case p.DeletionTimestamp != nil:
		case method == byEviction:
			evicted[w] = p
		case kube.DaemonPod(p):
			daemons[w] = p.Name
		}
	})
	if err != nil || len(old) == 0 {
		return err
	}
	failures := []error{r.roll(ctx, slices.Collect(maps.Keys(rolled)))}
	for w, name := range daemons {
		failures = append(failures, r.daemons.advance(ctx, r.api, map[kube.Workload]string{w: name}, r.strategies))
	}
	for _, p := range evicted {
		failures = append(failures, r.evict(ctx, p))
	}
	workloads, pods := (&oldPods{counts: old}).remaining()
	err = fmt.Errorf("these workloads still have old pods: %s", listed(workloads))
	if failure := cmp.Or(failures...); failure != nil {
		err = fmt.Errorf("%w; %w", err, failure)
	}
	return health.Remaining(pods, err)
}

// roll starts rollouts, and returns the first refusal. The next poll tries that workload again.
func (r *restarter) roll(ctx context.Context, workloads []kube.Workload) error {
	failures, started := make([]error, len(workloads)), make([]bool, len(workloads))
	cut := fanout.Each(ctx, parallelRestarts, workloads, func(i int, w kube.Workload) error {
		_, failures[i] = r.api.RestartPods(ctx, w, time.Now())
		started[i] = failures[i] == nil
		return nil
	})
	for i, w := range workloads {
		r.restarted[w] = started[i]
	}
	return cmp.Or(cmp.Or(failures...), cut)
}

// evict evicts a pod when its controller has replaced the previously evicted one. It cordons no node, so nothing is left
// to undo if the time runs out.
func (r *restarter) evict(ctx context.Context, p *corev1.Pod) error {
	controller := metav1.GetControllerOfNoCopy(p).UID
	ready := 0
	err := kube.EachPod(ctx, r.api, p.Namespace, metav1.ListOptions{}, func(other *corev1.Pod) {
		if owner := metav1.GetControllerOfNoCopy(other); owner != nil && owner.UID == controller && kube.PodReady(other) {
			ready++
		}
	})
	if err != nil {
		return fmt.Errorf("cannot list the pods of namespace %s: %w", p.Namespace, err)
	}
	if _, known := r.ready[controller]; !known {
		r.ready[controller] = ready
	}
	if ready < r.ready[controller] {
		return nil
	}
	eviction := &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Name}, DeleteOptions: new(kube.Only(p.UID))}
	if err := kube.Deleted(r.api.CoreV1().Pods(p.Namespace).EvictV1(ctx, eviction)); err != nil {
		return fmt.Errorf("cannot evict pod %s/%s: %w", p.Namespace, p.Name, err)
	}
	return nil
}

// PodsAtRisk names the pods that are known to keep the previous CA, for the impact of a revocation. If a restart is still
// to come, these are the pods that it cannot help. If the API does not respond, LostAccess names them later.
func (o *Rotator) PodsAtRisk(ctx context.Context, restarts bool) (names []string) {
	_ = o.eachOldPod(ctx, restarts, func(w kube.Workload, p *corev1.Pod, ca kube.RootCA) {
		if !restarts || ca.Immutable || restartMethodOf(w, kube.Strategy{}, p) == never {
			names = append(names, "pod "+p.Namespace+"/"+p.Name)
		}
	})
	slices.Sort(names)
	return names
}

// LostAccess returns a warning for each namespace with pods that started without the CA that the API servers use now.
func (o *Rotator) LostAccess(ctx context.Context) (warnings remedy.Problems) {
	pods, outdated := map[string][]string{}, map[string]bool{}
	err := o.eachOldPod(ctx, false, func(_ kube.Workload, p *corev1.Pod, ca kube.RootCA) {
		if p.DeletionTimestamp == nil {
			pods[p.Namespace], outdated[p.Namespace] = append(pods[p.Namespace], p.Namespace+"/"+p.Name), ca.Outdated
		}
	})
	if err != nil {
		return remedy.Problems{remedy.Problemf("cannot determine which pods have lost access to the API: %v", err)}
	}
	for _, namespace := range slices.Sorted(maps.Keys(pods)) {
		advice := remedy.Do("restart those that use the API")
		if outdated[namespace] {
			advice = remedy.Do("have Kubernetes recreate the namespace's outdated CA").Run("clusterctl", "kubectl", o.Spec.Path, "--", "delete", "configmap", "kube-root-ca.crt", "-n", namespace).
				Then("then delete all of these pods together")
		}
		slices.Sort(pods[namespace])
		warnings = append(warnings, remedy.Problemf("these pods were not restarted with the new CA, and may have lost access to the API: %s", strings.Join(pods[namespace], ", ")).With(advice))
	}
	return warnings
}

// eachOldPod visits the pods that lack the newest CA or a token of the newest key. With all, it visits every pod that uses them.
func (o *Rotator) eachOldPod(ctx context.Context, all bool, visit func(kube.Workload, *corev1.Pod, kube.RootCA)) error {
	return o.Inspect(ctx, func(e *access.Clients) error {
		ctx, cancel := timescale.WithTimeout(ctx, surveyTimeout)
		defer cancel()
		authorities, since := e.Cluster.Secrets.Chains(pki.ClusterCA), e.Cluster.Secrets.TokensSince()
		if all {
			since = time.Now()
		}
		published, err := e.Kube.RootCAs(ctx, metav1.NamespaceAll, authorities)
		if err != nil {
			return err
		}
		return e.Kube.EachDistrusting(ctx, authorities, since, func(w kube.Workload, p *corev1.Pod) { visit(w, p, published[p.Namespace]) })
	})
}
