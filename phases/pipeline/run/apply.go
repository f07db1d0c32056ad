package run

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"clusterctl/phases"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/clients/etcdapi"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/engine/standby"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/lock"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// lockRequest returns where the run takes the cluster lock before its first change. If it creates or recreates machines,
// these are the control planes that have responded and that stay. They may be fewer than a majority.
func (r *Run) lockRequest() session.LockRequest {
	c := r.Model()
	out, deleted := session.LockRequest{PauseAfter: r.Intent.PauseAfter, Purpose: r.Purpose(), Content: r.checkoutContent()}, c.MachineToDelete()
	if r.Intent.Reviewed != nil {
		out.Plan, _ = json.Marshal(r.Intent.Reviewed) // It was decoded from JSON.
	}
	untouched := c.Where(c.Inventory.Nodes(), func(s cluster.HostStatus) bool { return s.Scope == cluster.Untouched })
	if out.PauseAfter == "" && r.Intent.Primary && len(c.AwaitingUpgrade(untouched)) > 0 {
		out.PauseAfter = pending.PartialUpgrade
	}
	if !r.Changes() && !r.replacesLoginKey {
		return out
	}
	if out.Hosts = c.Inventory; r.surveyedAll() && deleted == "" {
		return out
	}
	responding := c.Where(c.Inventory.ControlPlanes(), func(s cluster.HostStatus) bool { return s.Condition.Responds() })
	out.Hosts.Hosts = slices.DeleteFunc(slices.Clone(responding), func(h inventory.Host) bool { return h.Name == deleted })
	if out.Need = len(c.Inventory.ControlPlanes())/2 + 1; len(out.Hosts.Hosts) < out.Need {
		out.Hosts.Hosts, out.Need = responding, lock.Any
	}
	return out
}

// begin is the part of every run that precedes the provider's changes, and so the second survey.
func (r *Run) begin(ctx context.Context) error {
	if found, err := r.checkUnfinished(); err != nil || finding.Verdict(found) != nil {
		return cmp.Or(err, finding.Verdict(found))
	}
	r.State.Emergency = r.emergency()
	err := errors.Join(r.State.Accept(), r.Prepared.Found(r.State))
	if r.Intent.Begin != nil {
		err = errors.Join(err, r.Intent.Begin(r.State))
	}
	if err != nil {
		return err
	}
	return r.pauseScaling(ctx)
}

// apply has the provider create the missing hosts, extends the lock to them, and applies the runbook.
func (r *Run) apply(ctx context.Context) (result *Result, err error) {
	if r.Changes() || !r.surveyedAll() || r.fresh {
		if err := r.ensureHosts(ctx); err != nil {
			return nil, err
		}
	}
	if r.surveyedAll() {
		return r.applyRunbook(ctx)
	}
	err = r.Lock.Hold(ctx, session.LockRequest{Hosts: r.Model().Inventory}, func(ctx context.Context) (err error) {
		result, err = r.applyRunbook(ctx)
		return err
	})
	return result, err
}

// ensureHosts applies the provider's plan, except for its deletions, and builds the desired state for the real hosts.
func (r *Run) ensureHosts(ctx context.Context) error {
	if err := r.checkLoginKey(); err != nil { // The file may have changed during the prompt.
		return err
	}
	if r.Preload != nil {
		programs, err := engine.Programs(r.Model(), phases.Up(), r.Bundles.Opened()...)
		if err != nil {
			return err
		}
		r.Provider = r.Preload(programs)
	}
	var inv inventory.Inventory
	err := r.Screen.Phase("hosts", "provision hosts and wait for SSH", func() (err error) {
		inv, err = r.Provider.Ensure(ctx, r.Spec, r.Screen)
		return err
	})
	if err != nil {
		return fmt.Errorf("phase \"hosts\": %w", err)
	}
	for _, c := range r.Machines {
		if c.Verb != provision.Keep && c.Verb != provision.Delete {
			r.Lock.Record("hosts", "", c.Describe(), state.Done)
		}
	}
	return r.prepare(ctx, inv)
}

// applyRunbook stores the keys, changes the hosts and completes the run.
func (r *Run) applyRunbook(ctx context.Context) (*Result, error) {
	if err := r.saveAndPublish(ctx); err != nil {
		return nil, err
	}
	if err := errors.Join(r.recordLoginKey(), r.recordVerified()); err != nil {
		return nil, err
	}
	if r.Intent.Primary && len(r.Path.Stops) > 0 { // Another operator may have to finish the upgrade.
		r.ShareBundles()
	}
	if r.Recipients.Changes() {
		r.Lock.Record("state", "", r.Recipients.Describe(), state.Done)
	}
	if err := r.Reconnect(); err != nil {
		return nil, err
	}
	if r.Lock.Equip(r.Env, r.Screen); r.Intent.Unprotected {
		r.Env.Guard = nil
	}
	autoscales := r.scales(r.Env.Cluster) && r.Intent.Whole() && r.Changes()
	err := r.convergeAcrossDrops(ctx)
	if err == nil && autoscales {
		err = r.updateStandby(ctx)
	}
	if err != nil {
		return nil, err
	}
	complete := r.Intent.Complete
	if complete == nil {
		complete = Complete
	}
	result, err := complete(ctx, r)
	if err != nil {
		return result, err
	}
	if r.Intent.Whole() && len(r.Skipped) == 0 { // Some planned steps turn out to be unnecessary.
		r.Report.Expect(r.leftOutHosts())
	}
	if autoscales {
		err = standby.Release(ctx, r.Env, r.Screen)
	}
	if r.Intent.Verify != nil {
		err = errors.Join(err, r.Intent.Verify(ctx, r))
	}
	return result, errors.Join(append(r.Skipped, r.addonError, err)...)
}

// saveAndPublish stores the state, and has the provider publish the service account keys if the run changes them. Only
// stored keys are published. After an interruption between the two, the provider's next plan has the difference.
func (r *Run) saveAndPublish(ctx context.Context) error {
	if r.Spec.Spec.Provider.WorkloadIdentity() == nil {
		return r.Prepared.Save(r.State)
	}
	before, err := r.ServiceAccountKeys()
	if err != nil {
		return err
	}
	if err := r.Prepared.Save(r.State); err != nil {
		return err
	}
	after, err := r.ServiceAccountKeys()
	if err != nil || after == before {
		return err
	}
	if _, err := r.Provider.Ensure(ctx, r.Spec, r.Screen); err != nil {
		return fmt.Errorf("cannot publish the service account keys: %w", err)
	}
	return nil
}

// convergeAcrossDrops surveys and plans again if a proxy command ends its connection, like a second run of the command, but
// under the same lock.
func (r *Run) convergeAcrossDrops(ctx context.Context) error {
	for resumed := 0; ; resumed++ {
		began := time.Now()
		err := r.converge(ctx)
		if r.Intent.Wholesale || !r.ResumesAfter(ctx, resumed, began, errors.Join(append(r.Skipped, err)...), r.Screen) {
			return err
		}
		if err := errors.Join(r.Lock.Held().Await(ctx), r.Env.Reconnect()); err != nil {
			return err
		}
		if r.Env.ForgetSkipped(); r.Env.Guard != nil {
			r.Lock.Equip(r.Env, r.Screen)
		}
	}
}

// converge surveys the cluster under the lock and applies the new plan. Only an empty plan skips that survey.
func (r *Run) converge(ctx context.Context) error {
	if r.Changes() || !r.surveyedAll() || r.Prepared.EndsRestore() {
		if err := r.Recheck(ctx, nil); err != nil {
			return err
		}
		if err := r.claimExternalEtcd(ctx); err != nil {
			return err
		}
		if err := r.Prepared.Save(r.State); err != nil { // The survey has settled etcd's identity.
			return err
		}
	}
	c := r.Env.Cluster
	r.Prepared.Turns = c.Secrets.Turns() // Later surveys of this run find its keys on the hosts.
	if err := engine.Remember(ctx, r.Env, c.Facts, r.Parallel); err != nil {
		return err
	}
	if err := r.saveSuperseded(ctx); err != nil {
		return err
	}
	if err := r.SaveBeforeChanges(ctx); err != nil {
		return err
	}
	if guard := r.Env.Guard; guard != nil {
		guard.Opening, guard.ExcludesOutage = check.Opening(r.checkInput()), r.withinReview(guard.ExcludesOutage)
	}
	return r.walk(ctx)
}

// claimExternalEtcd reserves the cluster's key prefix in an external etcd before it has keys, and records that in the model.
func (r *Run) claimExternalEtcd(ctx context.Context) error {
	e := r.Env
	external := e.Cluster.Spec.Spec.Etcd.External
	if external == nil {
		return nil
	}
	if len(e.Cluster.Planes()) == 0 {
		return errors.New("no control-plane host is reachable, and clusterctl needs one to connect to the external etcd")
	}
	dial, cred, err := e.EtcdOn(e.EtcdNames()[0])
	if err == nil {
		err = etcdapi.ClaimShare(ctx, dial, cred, external.Prefix, e.Cluster.Secrets.ClusterUID())
	}
	if err != nil {
		return fmt.Errorf("cannot reserve key prefix %s in the external etcd: %w", external.Prefix, err)
	}
	r.use(e.Cluster.WithEtcdPrefix(external.Prefix))
	return nil
}

// walk applies the plan. A plan that was made while the API or etcd did not respond lacks steps and checks, so the phases
// that repair them run first, and the rest is planned again. So is a plan that was made through a host that leaves.
func (r *Run) walk(ctx context.Context) error {
	r.replaceLoginKey(ctx)
	for i := 0; i < len(r.Planned); i++ {
		phase := r.Planned[i].Phase
		if phase.Replan && (r.Observed.APIError != nil || r.Observed.EtcdError != nil || len(r.Env.Cluster.OutgoingAPIHosts()) > 0) {
			if err := r.ApplyPhases(ctx, r.Planned[:i]); err != nil {
				return err
			}
			renewed := r.Model().Etcd.Condition == cluster.EtcdExpired
			if err := r.Recheck(ctx, nil); err != nil && renewed {
				return remedy.AfterChange("the control plane has new certificates, but the run is not finished", err)
			} else if err != nil {
				return err
			}
		}
		if err := r.Observed.APIError; err != nil && phase.NeedsAPI {
			return remedy.With(fmt.Errorf("cannot check for hosts or objects that were removed from the spec: %w", err),
				remedy.Do("when the Kubernetes API responds, run").Run("clusterctl", "up", r.Spec.Path))
		}
	}
	return r.ApplyPhases(ctx, r.Planned)
}

// ApplyPhases applies a part of the plan. It adds the workers that are lost meanwhile to Skipped, instead of failing.
func (r *Run) ApplyPhases(ctx context.Context, planned []engine.Planned) error {
	e := r.Env
	if err := r.Intent.Reviewed.checkInspected(planned); err != nil {
		return err
	}
	stop, err := e.Distribute(ctx, planned, e.Cluster.Facts, r.Parallel, r.Screen)
	if err != nil {
		return err
	}
	defer stop()
	var cleanup sync.WaitGroup // of the test pods that a killed run has left
	defer cleanup.Wait()
	if e.Cluster.APIResponded() {
		cleanup.Go(func() { gate.RemoveTestPods(ctx, e) })
	}
	if engine.Steps(planned) > 0 { // The steps start test pods too.
		cleanup.Wait()
		r.changed = true
	}
	err = engine.Apply(ctx, e, planned, r.Parallel, r.Screen, r.Lock.Record)
	if left, only := err.(*engine.LeftError); only {
		r.Skipped = append(r.Skipped, left)
		return nil
	}
	return err
}
