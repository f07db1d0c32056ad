package rotate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/model/scope"
	"clusterctl/phases/pipeline/kubeconfig"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// onlyReissues reports whether a rotation of the certificates runs without the rest of up. Only a whole run can start
// standby hosts, and it is used if it changes nothing else.
func (w *Workflow) onlyReissues(ctx context.Context) (bool, error) {
	if !w.Spec.Autoscales() {
		return true, nil
	}
	paused, err := w.IsPaused()
	if err != nil {
		return false, err
	}
	if !paused && w.specIsApplied(ctx) {
		return false, nil
	}
	w.Warnf("certificates", "standby hosts keep their certificates until the spec is applied")
	return true, nil
}

// specIsApplied reports whether a whole run would at most renew certificates.
func (w *Workflow) specIsApplied(ctx context.Context) bool {
	r, err := run.Inspect(ctx, w.Session, w.intent, func(context.Context, check.Operation, check.Input) ([]finding.Finding, error) { return nil, nil })
	if err != nil {
		return false
	}
	defer r.Close()
	if r.ForcedUpgrade != nil {
		return false
	}
	for s := range engine.Each(r.Planned) {
		if s.Verb != plan.Check && !run.RenewsCertificate(s) {
			return false
		}
	}
	return len(r.MachineChanges()) == 0 && !slices.ContainsFunc(r.Prepared.Issued, func(c pki.Change) bool { return len(c.Detail) > 0 })
}

// reissue replaces the certificates on the hosts of the last run. It needs no provider and no bundle, and restarts no
// component, so a spec change that was not applied stays unapplied.
func reissue(ctx context.Context, s session.Session, intent run.Intent) (result *run.Result, err error) {
	inv, _, err := s.CertifiedHosts(ctx)
	if err != nil {
		return nil, err
	}
	intent.Runbook, intent.Remove = reissueRunbook(), run.Removal{}
	r, err := run.Open(ctx, s, intent, inv)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if err := r.RequireClock(ctx); err != nil {
		return nil, err
	}
	if err := planReissue(ctx, r); err != nil {
		return nil, err
	}
	if err := confirmReissue(ctx, r); err != nil {
		return nil, err
	}
	err = s.Exclusively(ctx, session.LockRequest{Hosts: r.Env.Cluster.Inventory, Purpose: r.Purpose()}, func(ctx context.Context, l *session.Locked) (err error) {
		r.Session, r.Lock, r.Screen = l.Session, l, l.OpenScreen()
		defer r.Screen.Close()
		result, err = applyReissue(ctx, r)
		return err
	})
	return result, err
}

// planReissue surveys the hosts and plans. It skips unreachable workers, and any machine that is not the expected host.
func planReissue(ctx context.Context, r *run.Run) error {
	seen, err := r.Survey(ctx, nil)
	if err != nil {
		return err
	}
	if err := cmp.Or(r.UseSurvey(seen), r.Admit(r.Model(), command.RotateCertificates)); err != nil {
		return err
	}
	c := r.Model()
	for _, h := range c.InScope(c.Inventory.Hosts) {
		id := seen.Reports[h.Name].Identity
		stranger := fmt.Errorf("the machine at %s does not identify itself as host %s of this cluster", h.SSH.Address, h.Name)
		switch {
		case r.RuleFor(h) == scope.Refuse:
			return c.Hosts[h.Name].Evidence
		case id.UID == c.Secrets.ClusterUID() && id.Host == h.Name:
		case h.Role != inventory.Worker:
			return stranger
		default:
			r.Skip(h.Name, stranger)
		}
	}
	r.Notes = r.Intent.Notes
	r.Planned, err = engine.Plan(r.Model(), r.Intent.Runbook, c.Facts)
	r.ReportPlan()
	return err
}

// confirmReissue checks how the keys would be saved, shows the plan and prompts.
func confirmReissue(ctx context.Context, r *run.Run) (err error) {
	if r.Recipients, err = r.State.Recipients(); err != nil {
		return err
	}
	if err := r.State.Exposure().Err(); err != nil && !r.State.Emergency {
		return err
	}
	found, err := check.Recipients(r.Spec, r.State, r.Unattended)
	if err := errors.Join(err, finding.Verdict(found)); err != nil {
		return err
	}
	if err := r.Operator.ShowFindings(found); err != nil {
		return err
	}
	if change := r.Recipients; r.Unattended && !change.WasPlain && (len(change.Added) > 0 || change.Decrypts) {
		return remedy.With(remedy.Refuse("this command applies no change of the spec, but saving the keys would %s", change.Describe()),
			remedy.Do("apply the new recipients first").Run("clusterctl", "up", r.Spec.Path))
	}
	if !r.HasPlan() {
		return nil
	}
	if err := cmp.Or(r.ReadContents(ctx), r.Operator.ShowPlan(r.Plan())); err != nil {
		return err
	}
	if err := r.Deadline.Check("the run"); err != nil {
		return err
	}
	return r.Approve(ctx, r.Plan().Impact, fmt.Sprintf("Replace these certificates of cluster %q?", r.Name()), false)
}

// applyReissue plans again under the lock, stores the certificates and installs them.
func applyReissue(ctx context.Context, r *run.Run) (*run.Result, error) {
	if err := planReissue(ctx, r); err != nil {
		return nil, err
	}
	keys := r.Model().Secrets
	if err := errors.Join(r.State.Accept(), r.State.SaveSecrets(keys)); err != nil {
		return nil, err
	}
	if err := r.ApplyPhases(ctx, r.Planned); err != nil {
		return nil, err
	}
	if len(r.Skipped) == 0 {
		if err := cmp.Or(keys.Finish(pki.Leaves), r.State.SaveSecrets(keys)); err != nil {
			return nil, err
		}
	}
	return r.Result(), errors.Join(append(r.Skipped, kubeconfig.Renew(r.Session, keys))...)
}
