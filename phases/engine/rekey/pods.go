package rekey

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/access"
	"clusterctl/pki"
	"clusterctl/provision/event"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

const (
	publishTimeout = 2 * time.Minute  // for controllers to tell every namespace of a new authority
	podsTimeout    = 15 * time.Minute // for workloads to replace their pods
)

// podsTrust refuses where pods would not trust the cluster's new authority, before anything is begun. Where nobody can tell it is
// found out later.
func (o *Rotator) podsTrust(ctx context.Context) error {
	var left []kube.Workload
	_ = o.Inspect(ctx, func(e *access.Clients) (err error) {
		left, err = e.Kube.Distrusting(ctx, e.Cluster.Secrets.Chains(pki.ClusterCA), time.Time{})
		return err
	})
	if len(left) > 0 {
		return distrust(o.Spec.Path, left)
	}
	return nil
}

// renewPods sees that every pod has begun with the new authority of the cluster, before an API server shows a certificate
// of it: programs may read it only when they start. Where the former key of tokens ends at once, they have tokens of the
// new one, too.
func (o *Rotator) renewPods(ctx context.Context, r Request) error {
	return o.Inspect(ctx, func(e *access.Clients) (err error) {
		to, stop := o.Progress()
		defer stop()
		var since time.Time
		if r.AtOnce {
			since = e.Cluster.Secrets.TokensSince()
		}
		var left []kube.Workload
		look := func(ctx context.Context) (err error) {
			left, err = e.Kube.Distrusting(ctx, e.Cluster.Secrets.Chains(pki.ClusterCA), since)
			return err
		}
		published := health.Condition{Name: "new CA published to all namespaces", Timeout: publishTimeout, Every: time.Second, GiveUp: o.overtaken}
		published.Check = afterTrustLag(look, func() bool { return len(left) > 0 })
		if err := onlyOvertaken(health.Wait(ctx, []health.Condition{published}, "pods", to)); err != nil || len(left) == 0 {
			return err
		}
		if !r.RestartPods {
			return distrust(o.Spec.Path, left)
		}
		defer func() {
			if err != nil && !errors.Is(err, errOvertaken) {
				o.RestartFailed(ctx, err)
			}
		}()
		if err := o.BeforeRestart(ctx, e, to); err != nil {
			return err
		}
		strategies, err := e.Kube.Strategies(ctx)
		if err != nil {
			return err
		}
		evicted, others, err := podsToEvict(ctx, e.Kube, strategies, e.Cluster.Secrets.Chains(pki.ClusterCA), since)
		if err != nil {
			return err
		}
		for _, text := range describeEvictions(left, strategies, r) {
			to.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: "pods", Text: text})
		}
		if err := restartPods(ctx, e.Kube, others); err != nil {
			return err
		}
		if len(evicted) > 0 {
			if err := o.ReplacePods(ctx, evicted, to); err != nil {
				return err
			}
		}
		if err := o.hastenDaemons(ctx, e, strategies, since, to); err != nil {
			return err
		}
		begun := health.Condition{Name: "pods restarted with the new CA", Timeout: podsTimeout, Every: time.Second, GiveUp: o.overtaken}
		roller := daemonRoller{}
		old := oldPods{list: func(ctx context.Context, visit func(kube.Workload, *corev1.Pod), namespaces ...string) error {
			return e.Kube.EachDistrusting(ctx, e.Cluster.Secrets.Chains(pki.ClusterCA), since, visit, namespaces...)
		}}
		begun.Check = func(ctx context.Context) error {
			daemons, err := old.refresh(ctx)
			workloads, pods := old.remaining()
			if err != nil || pods == 0 {
				return err
			}
			return cmp.Or(roller.advance(ctx, e.Kube, daemons, strategies), health.Remaining(pods, unreplaced(o.Spec.Path, workloads)))
		}
		return onlyOvertaken(health.Wait(ctx, []health.Condition{begun}, "pods", to))
	})
}

// evictionNotes tells the plan which workloads a restart would evict. If the API does not respond, renewPods names them later.
func (o *Rotator) evictionNotes(ctx context.Context, r Request) (notes []string) {
	_ = o.Inspect(ctx, func(e *access.Clients) error {
		var since time.Time
		if e.Cluster.Secrets.Stage(pki.Material(pki.ClusterCA)) == pki.Idle { // No pod has the next CA yet.
			since = time.Now()
		}
		left, err := e.Kube.Distrusting(ctx, e.Cluster.Secrets.Chains(pki.ClusterCA), since)
		if err != nil || len(left) == 0 {
			return err
		}
		strategies, err := e.Kube.Strategies(ctx)
		notes = describeEvictions(left, strategies, r)
		return err
	})
	return notes
}

func describeEvictions(restarted []kube.Workload, strategies map[kube.Workload]kube.Strategy, r Request) []string {
	manual := slices.DeleteFunc(slices.Clone(restarted), func(w kube.Workload) bool { return !strategies[w].Manual })
	if len(manual) == 0 {
		return nil
	}
	pace, patience := "node by node", "waits"
	if r.Revokes {
		pace, patience = "one at a time", "waits only briefly"
	}
	return []string{"these workloads do not roll by themselves, so the restart evicts their pods " + pace + ": " + listed(manual) +
		"; a new pod of an OnDelete workload gets its current template, including staged changes; the run " + patience + " for a new pod that needs a manual step, such as unsealing"}
}

// afterTrustLag extends the check that the CA is published. If pods must restart, it passes only after kube.TrustLag,
// because an earlier replacement would count as an old pod, and nothing would restart it again.
func afterTrustLag(published func(context.Context) error, mustRestart func() bool) func(context.Context) error {
	var since time.Time
	return func(ctx context.Context) error {
		if since.IsZero() {
			if err := published(ctx); err != nil {
				return err
			}
			since = time.Now()
		}
		if mustRestart() && time.Since(since) < kube.TrustLag {
			return errors.New("the kubelets may not have received the new CA yet")
		}
		return nil
	}
}

// restartMethod is how an old pod gets replaced.
type restartMethod int

const (
	underWay   restartMethod = iota // by an earlier restart of its workload, or by daemonRoller
	byRollout                       // of its workload
	byEviction                      // because its controller recreates it, but has no rolling restart
	never                           // it has no controller, or runs to completion
)

func restartMethodOf(w kube.Workload, s kube.Strategy, p *corev1.Pod) restartMethod {
	switch {
	case s.Replaces(p), s.Manual && kube.DaemonPod(p):
		return underWay
	case s.Manual:
		return byEviction
	case w.Restartable():
		return byRollout
	case metav1.GetControllerOfNoCopy(p) != nil && !kube.StaticPod(p) && !kube.RunsToCompletion(p):
		return byEviction
	}
	return never
}

// podsToEvict returns, by node, the pods without the new CA whose controller recreates them but has no rolling restart,
// such as an operator or a StatefulSet with OnDelete. It also returns the workloads that need a restart for their other pods.
func podsToEvict(ctx context.Context, api *kube.Client, strategies map[kube.Workload]kube.Strategy, authorities []byte, since time.Time) (
	evicted map[string][]types.UID, others []kube.Workload, err error) {
	evicted = map[string][]types.UID{}
	err = api.EachDistrusting(ctx, authorities, since, func(w kube.Workload, p *corev1.Pod) {
		switch method := restartMethodOf(w, strategies[w], p); {
		case method == byEviction:
			evicted[p.Spec.NodeName] = append(evicted[p.Spec.NodeName], p.UID)
		case method != underWay && !slices.Contains(others, w):
			others = append(others, w)
		}
	})
	return evicted, others, err
}

func unreplaced(spec string, left []kube.Workload) error {
	first := left[0]
	return remedy.With(fmt.Errorf("these workloads still have old pods: %s", listed(left)), remedy.Do("if a rollout is stuck, diagnose it").Run("clusterctl", "doctor", spec, "--for", strings.ToLower(first.Kind)+"/"+first.Namespace+"/"+first.Name))
}

// overtaken ends the wait for pods where another run has changed the rotation: between two runs of up nobody holds the lock.
func (o *Rotator) overtaken(context.Context) error {
	stage, err := o.stage(pki.Material(pki.ClusterCA))
	if err != nil || stage == pki.Introduced {
		return nil // a state that cannot be read for a moment is no reason
	}
	return remedy.With(errOvertaken, remedy.Do("check the rotation's progress").Run("clusterctl", "status", o.Spec.Path))
}

var errOvertaken = errors.New("stopped waiting for pods to restart, because another clusterctl process took over this CA rotation")

// onlyOvertaken omits the wait's last check from the error if another run has changed the rotation.
func onlyOvertaken(err error) error {
	if reason, ok := errors.AsType[*remedy.Error](err); ok && errors.Is(reason, errOvertaken) {
		return reason
	}
	return err
}

func distrust(spec string, left []kube.Workload) error {
	return remedy.With(remedy.Refuse("these workloads might not trust the new CA until they are restarted: %s", listed(left)), remedy.Do("restart them yourself and run the same command again, or add --restart-pods").Run("clusterctl", "certs", "rotate", spec, "--ca", "cluster", "--restart-pods"))
}

func restartPods(ctx context.Context, api *kube.Client, all []kube.Workload) error {
	var alone []kube.Workload
	for _, w := range all {
		restarts, err := api.RestartPods(ctx, w, time.Now())
		if err != nil {
			return err
		}
		if !restarts {
			alone = append(alone, w)
		}
	}
	if len(alone) == 0 {
		return nil
	}
	return remedy.With(remedy.Refuse("cannot automatically restart pods that have no controller or run to completion: %s", listed(alone)), remedy.Do("delete those pods or wait for them to finish, then run the same command again"))
}

func listed(all []kube.Workload) string {
	var names []string
	for _, w := range all {
		names = append(names, w.String())
	}
	return prose.AtMost(20, names)
}
