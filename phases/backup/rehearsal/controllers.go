package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"clusterctl/phases/backup/replica"
	"clusterctl/phases/clients/health"
	"clusterctl/provision/event"
	"clusterctl/provision/fanout"
	"clusterctl/provision/spec"
)

// stallTimeout is how long the controllers may make no progress.
const stallTimeout = time.Minute

// runControllers lets the controllers reconcile every workload, and reports those that they start to replace.
func (r *Report) runControllers(ctx context.Context, c *replica.Replica) error {
	before, err := observe(ctx, c.Client, allResources())
	if _, answered := errors.AsType[*apierrors.StatusError](err); answered { // readObjects has named the cause
		r.NotTested = append(r.NotTested, "workload restarts, because some workloads or pods are unreadable")
		return nil
	}
	if err != nil {
		return err
	}
	refused := markUnobserved(ctx, c.Client, before)
	if err := c.StartControllers(ctx); err != nil {
		return err
	}
	if err := awaitObserved(ctx, c); err != nil {
		return err
	}
	after, err := observe(ctx, c.Client, allResources())
	if err != nil {
		return err
	}
	var untested []string
	for uid, w := range before {
		switch {
		case !w.active:
		case after[uid].unobserved || slices.Contains(refused, uid):
			untested = append(untested, w.String())
		case before.top(uid) == uid:
			r.Workloads++
		}
	}
	if slices.Sort(untested); len(untested) > 0 {
		if r.Workloads == 0 && len(refused) == 0 {
			return &replica.ComponentError{Component: spec.ControllerManager, Reason: "it did not reconcile any workload"}
		}
		r.NotTested = append(r.NotTested, "workloads that the controllers did not finish reconciling: "+replica.Abridge(untested))
	}
	r.Findings = append(r.Findings, restarts(before, after)...)
	return nil
}

// markUnobserved clears status.observedGeneration, which a controller sets again after it has acted on a workload. It
// returns the workloads for which that failed, for example because of an admission policy.
func markUnobserved(ctx context.Context, client dynamic.Interface, all workloads) []types.UID {
	const parallel = 8
	uids := slices.DeleteFunc(slices.Collect(maps.Keys(all)), func(uid types.UID) bool { return !all[uid].active })
	_ = fanout.Each(ctx, parallel, uids, func(i int, uid types.UID) error { // the failures remain in uids
		w := all[uid]
		_, err := client.Resource(w.resource).Namespace(w.Namespace).Patch(ctx, w.Name, types.MergePatchType,
			[]byte(`{"status":{"observedGeneration":null}}`), metav1.PatchOptions{}, "status")
		if err == nil {
			uids[i] = ""
		}
		return err
	})
	return slices.DeleteFunc(uids, func(uid types.UID) bool { return uid == "" })
}

// awaitObserved returns when the controllers have reconciled all workloads or have stalled.
func awaitObserved(ctx context.Context, c *replica.Replica) error {
	check := func(ctx context.Context) error {
		if err := c.Err(); err != nil {
			return health.Final(err)
		}
		pending, err := observe(ctx, c.Client, workloadResources())
		maps.DeleteFunc(pending, func(_ types.UID, w workload) bool { return !w.active || !w.unobserved })
		if err != nil || len(pending) == 0 {
			return err
		}
		return health.Remaining(len(pending), fmt.Errorf("%d workloads remain", len(pending)))
	}
	err := health.Wait(ctx, []health.Condition{{Name: "workloads reconciled", Check: check, Timeout: stallTimeout, Every: time.Second}}, "", event.Discard)
	if _, stalled := errors.AsType[*health.Error](err); stalled {
		return c.Err()
	}
	return err
}
