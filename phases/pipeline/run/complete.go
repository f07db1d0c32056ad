package run

import (
	"context"
	"errors"
	"slices"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/engine/gate"
	"clusterctl/phases/engine/teardown"
	"clusterctl/phases/pipeline/kubeconfig"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
)

// Complete ends a run that has applied the spec, and writes the administrator's kubeconfig.
func Complete(ctx context.Context, r *Run) (result *Result, err error) {
	if r.Intent.Phase == "" {
		if err := r.settle(ctx); err != nil {
			return nil, err
		}
	}
	c := r.Model()
	result = r.Result()
	result.Former, result.Inside = c.Release.FormerVersion(), kubeconfig.IsInternal(c)
	if name, _, _ := c.Spec.ControlPlaneEndpoint(); r.Endpoint != nil && r.Spec.Spec.Provider.DNSZone() == "" && name != r.Endpoint() {
		result.LoadBalancer = r.Endpoint() // The user must point the spec's endpoint at it.
	}
	if r.Intent.Whole() {
		result.Kubeconfig, err = kubeconfig.Write(ctx, r.Session, c)
	}
	return result, err
}

// Result counts the hosts that the run has and has not updated.
func (r *Run) Result() *Result {
	out := &Result{Hosts: len(r.Model().Inventory.Hosts), Skipped: len(r.omitted), Omitted: r.omitted, Version: r.Spec.Spec.Kubernetes.Version}
	for _, err := range r.Skipped {
		if several, ok := err.(*engine.LeftError); ok {
			out.Skipped += several.Skipped
		} else {
			out.Skipped++
		}
	}
	return out
}

// settle prints the final warnings, deletes the machines of removed hosts, and waits for changed add-ons.
func (r *Run) settle(ctx context.Context) error {
	e := r.Env
	if err := e.Guard.Finish(ctx, "verify"); err != nil {
		return err
	}
	found, err := check.AfterRun(ctx, r.checkInput())
	if err != nil {
		return err
	}
	r.Report.Found(found...)
	for _, f := range finding.WithoutAccepted(found) {
		r.Screen.Advise("verify", f.Problem())
	}
	if r.Intent.PauseAfter != "" {
		return nil // The removed hosts have not left yet.
	}
	if err := errors.Join(r.prune(ctx), r.recordCloudResources(ctx)); err != nil {
		return err
	}
	if !r.Intent.IgnoresAddonHealth {
		r.addonError = gate.Settle(ctx, e, r.Screen)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	r.Skipped = slices.DeleteFunc(r.Skipped, func(err error) bool { return Excuses(r.Session, r.Intent.Command, err, &r.omitted) })
	c := e.Cluster
	partial := len(c.Untouched) > 0 || len(c.InScope(c.Inventory.Hosts)) < len(c.Awake(c.Inventory.Hosts))
	if len(r.Skipped) > 0 || partial && !omitsWorkers(r.Intent.Command) {
		return nil
	}
	if err := gate.ExtensionsTrust(ctx, e, r.Screen); err != nil {
		return err
	}
	r.recordProfiles(ctx)
	r.Settled = true
	return r.Prepared.FinishRotations(r.State)
}

// prune deletes the machines of the hosts that have left, and removes those hosts from the state.
func (r *Run) prune(ctx context.Context) error {
	deletions := slices.DeleteFunc(slices.Clone(r.Machines), func(c provision.Change) bool { return c.Verb != provision.Delete })
	if p, ok := r.Provider.(provision.Pruner); ok && len(deletions) > 0 {
		if err := p.Prune(ctx, r.Spec, r.Screen, r.spared...); err != nil {
			return err
		}
		for _, c := range deletions {
			r.Lock.Record("hosts", "", c.Describe(), state.Done)
		}
	}
	var remaining []inventory.Host // outside the spec, and left for up
	for _, l := range r.Model().Leaving {
		if l.Deferred || slices.Contains(r.spared, l.Host.Name) {
			remaining = append(remaining, l.Host)
		}
	}
	return r.Prepared.Left(r.State, remaining...)
}

// recordCloudResources stores what Kubernetes has created in a cloud, so that down can name it if the API is gone.
func (r *Run) recordCloudResources(ctx context.Context) error {
	if r.Spec.Spec.Provider.Cloud() == nil {
		return nil
	}
	created, err := teardown.Outliving(ctx, r.Env.Kube)
	if err != nil {
		return err
	}
	return r.State.SaveMade(created)
}
