package run

import (
	"context"
	"time"

	"clusterctl/components"
	"clusterctl/components/kubernetes"
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/salvage"
	"clusterctl/phases/model/survey"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/event"
	"clusterctl/provision/inventory"
)

// Survey observes the cluster, and continues Env with the resolved model. Hosts in absent do not run yet and are not probed.
func (r *Run) Survey(ctx context.Context, absent map[string]cluster.HostCondition) (cluster.Snapshot, error) {
	e := r.Env
	seen, err := survey.Collect(ctx, e.Clients, survey.Options{
		Absent: absent, Vitals: r.Intent.Diagnostic, Parallel: r.Parallel, Bundle: r.binaries,
		Partial: r.Intent.WithoutBundle && !r.Intent.FullSurvey || e.Cluster.KeepsAddons,
		Wants:   r.wants,
	})
	if err != nil {
		return seen, err
	}
	model, err := cluster.Resolve(e.Cluster.Desired, seen, e.Cluster.Request)
	if err != nil {
		return seen, err
	}
	if err := r.compareKeys(model, seen); err != nil {
		return seen, err
	}
	if e.Use(model); model.MayNeedRestore() {
		sources := r.Backups().Sources(ctx, e.Clients)
		e.Use(model.WithNewestData(sources.From()).WithUnreadSources(sources.Unread()))
	}
	return seen, nil
}

func (r *Run) binaries(kubernetes, arch string) (map[string]components.Binary, error) {
	b, err := r.Bundles.Open(kubernetes, arch)
	if err != nil {
		return nil, err
	}
	return cluster.Binaries(b), nil
}

// SurveyLocked is Survey for a run that holds the lock. It first rolls back the changes that an earlier run left on trial.
// Nothing is known about such a change, and its timer would otherwise expire in the middle of this run.
func (r *Run) SurveyLocked(ctx context.Context, absent map[string]cluster.HostCondition, phase string, to event.Sink) (cluster.Snapshot, error) {
	seen, err := r.Survey(ctx, absent)
	onTrial := r.Env.Cluster.OnTrial()
	if err != nil || len(onTrial) == 0 {
		return seen, err
	}
	for _, h := range onTrial {
		if err := r.Env.RollBackTrial(ctx, h.Name, phase, to); err != nil {
			return seen, err
		}
		to.Emit(event.Event{Time: time.Now(), Kind: event.Warning, Phase: phase, Host: h.Name,
			Text: "rolled back a change that an earlier run did not confirm (" + seen.Reports[h.Name].Trial.Change + ")"})
	}
	return r.Survey(ctx, absent)
}

// RestoreEvidence returns a surveyed model if the state records an unfinished restore, which only the hosts can judge.
// Otherwise, or if the survey fails, it returns nil.
func RestoreEvidence(ctx context.Context, s session.Session, intent Intent) (model *cluster.Model) {
	if id, _, _ := s.State.Identity(); id.Restore == nil {
		return nil
	}
	_ = Connect(ctx, s, intent, func(r *Run) error {
		_, err := r.Survey(ctx, nil)
		if err == nil {
			model = r.Env.Cluster
		}
		return err
	})
	return model
}

// compareKeys refuses a state whose keys belong to no CA that the control planes trust, unless the run overwrites the CAs.
func (r *Run) compareKeys(model *cluster.Model, seen cluster.Snapshot) error {
	switch foreign := cluster.ForeignKeys(model, seen.Reports); {
	case foreign == nil, r.Intent.OverwritesCAs && r.State.Unpacked(): // The workflow that has unpacked a state authenticates it.
	case !r.Intent.OverwritesCAs:
		return foreign
	default:
		r.Warnf("certificates", "%s; this command installs the state's CAs", foreign.Problem())
	}
	return nil
}

// keepEncryptionKeys refuses a plan that deletes an encryption key of which the state has no copy. The number of rotations
// cannot reveal that if two copies of the state have each rotated keys. An emergency only warns.
func (r *Run) keepEncryptionKeys(ctx context.Context) error {
	c := r.Env.Cluster
	var rewritten []inventory.Host
	for s := range engine.Each(r.Planned) {
		if h, stays := c.Inventory.Get(s.Key.Host); stays && s.Have.Exists && s.Key.Kind == resource.KindFile && s.Key.Name == kubernetes.EncryptionPath {
			rewritten = append(rewritten, h)
		}
	}
	if len(rewritten) == 0 || !c.Secrets.LacksEncryptionKey(salvage.CurrentOf(ctx, c, rewritten, r.Env.Hosts).Salvage) {
		return nil
	}
	if !r.emergency() {
		return &cluster.DivergedError{}
	}
	r.Notef("this run deletes an encryption key that is not in the state, so Secrets that it encrypted become unreadable; it is in %s on a control-plane host", kubernetes.EncryptionPath)
	return nil
}
