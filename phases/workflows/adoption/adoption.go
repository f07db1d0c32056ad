// Package adoption takes over a running kubeadm cluster. It is the workflow of adopt, also with --finalize and --rollback.
// Package kubeadm reads such a cluster.
package adoption

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"clusterctl/phases/checks/check"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/model/pending"
	"clusterctl/phases/model/scope"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
)

// Adopt converts a kubeadm cluster, or resumes the conversion, also after an unfinished rollback. The adoption stays
// reversible until Finalize.
func Adopt(ctx context.Context, s session.Session) (*run.Result, error) {
	id, found, err := s.State.Identity()
	if err != nil {
		return nil, err
	}
	intent := conversion(s)
	if found {
		err = requireStage(s, id, "resume the adoption", state.Converting, state.Converted, state.RollingBack)
	} else {
		err = readKubeadm(ctx, s, &intent)
	}
	if err != nil {
		return nil, err
	}
	return run.Reconcile(ctx, s, intent)
}

func conversion(s session.Session) run.Intent {
	return run.Intent{
		Command: command.Adopt, Checks: Checks(), ScopeRow: scope.Create, Runbook: Runbook(), Wholesale: true, FullSurvey: true,
		Inputs: atStep(cluster.Convert, nil), NeedsSnapshot: (*cluster.Model).StartsAdoption,
		Question: fmt.Sprintf("Take over cluster %q from kubeadm?", s.Name()),
		Notes: remedy.Notes(
			"the adoption starts with an etcd snapshot; pods keep running, and each host keeps its containerd until the adoption is finalized",
			"the CAs and the service account key stay the same; their files may be written in another encoding",
		),
		Complete: recording(func(a state.Adoption) *state.Adoption { return a.At(state.Converted) }),
	}
}

// Finalize replaces containerd and removes kubeadm's leftovers. A rollback is impossible from its start.
func Finalize(ctx context.Context, s session.Session) (*run.Result, error) {
	id, _, err := s.State.Identity()
	if err := cmp.Or(err, requireStage(s, id, "finalize the adoption", state.Converted, state.Finalizing)); err != nil {
		return nil, err
	}
	return run.Reconcile(ctx, s, run.Intent{
		Command: command.Adopt, Checks: Checks(), Runbook: FinalizeRunbook(), Primary: true, Wholesale: true, Inputs: atStep(cluster.Finalize, nil),
		Question: fmt.Sprintf("Finalize the adoption of cluster %q? It cannot return to kubeadm afterwards.", s.Name()),
		Notes: remedy.Notes(
			"each component restarts without kubeadm's files before they are deleted; with one control-plane host, the API is down while etcd and the API server restart",
			"your own static pods restart, because they move to clusterctl's directory",
		),
		Review: compareBeforeFinalizing, Complete: recording(func(state.Adoption) *state.Adoption { return nil }),
	})
}

// RollBack returns the cluster to kubeadm with its current data, and deletes the state. It needs no bundle.
// It returns the directory that now holds the state's etcd backups, or "".
func RollBack(ctx context.Context, s session.Session) (backups string, err error) {
	id, found, err := s.State.Identity()
	if err != nil {
		return "", err
	}
	if _, hasKeys, _ := s.State.Secrets(); hasKeys && !found && s.Spec.Spec.Provider.SSH != nil {
		return removeUnusedState(ctx, s)
	}
	if err := requireStage(s, id, "roll back the adoption", state.Converting, state.Converted, state.RollingBack); err != nil {
		return "", err
	}
	s.State.Emergency = true
	r, err := run.Inspect(ctx, s, run.Intent{
		Command: command.Adopt, Checks: Checks(), Runbook: RollBackRunbook(), Operation: check.RollBack,
		Wholesale: true, WithoutBundle: true, FullSurvey: true, Inputs: atStep(cluster.RollBack, nil),
		Question: fmt.Sprintf("Return cluster %q to kubeadm?", s.Name()),
		Notes:    remedy.Notes("at the end, clusterctl deletes its role bindings, its node labels and the cluster state; it keeps the state's etcd backups"),
		Review:   noteCreatedObjects,
		Complete: func(ctx context.Context, r *run.Run) (_ *run.Result, err error) {
			if len(r.Skipped) > 0 {
				return nil, nil
			}
			if err = releaseAPI(ctx, r.Env); err == nil {
				backups, err = removeState(r.State)
			}
			return nil, err
		},
	}, check.Blocking)
	if err == nil {
		defer r.Close()
		_, err = r.Execute(ctx)
	}
	if now, _, _ := s.State.Identity(); err != nil && ctx.Err() == nil && now.Adoption != nil && now.Adoption.Stage == state.RollingBack {
		err = errors.Join(err, remedy.With(errors.New("the rollback is unfinished"), pending.CloseAdoption(*now.Adoption, s.Spec.Path)))
	}
	return backups, err
}

// atStep tells the model which step of the adoption a run takes. running is the cluster that the first run imports, or nil.
func atStep(step cluster.AdoptionStep, running *cluster.Import) func(*inputs.Sources) {
	return func(src *inputs.Sources) { src.Request.AdoptionStep, src.Import = step, running }
}

// requireStage refuses a command unless the adoption is at one of the stages.
func requireStage(s session.Session, id state.Identity, action string, stages ...state.AdoptionStage) error {
	switch a := id.Adoption; {
	case a == nil && id.AdoptionFinalized:
		return remedy.With(remedy.Refuse("cannot %s: the adoption of cluster %s is final", action, s.Name()),
			remedy.Do("to apply changes to the spec").Run("clusterctl", "up", s.Spec.Path))
	case a == nil:
		return remedy.With(remedy.Refuse("cannot %s: cluster %s has no open adoption", action, s.Name()),
			remedy.Do("to see which tool manages its hosts").Run("clusterctl", "plan", s.Spec.Path))
	case !slices.Contains(stages, a.Stage):
		return remedy.With(remedy.Refuse("cannot %s at the stage %q", action, a.Stage), pending.CloseAdoption(*a, s.Spec.Path))
	}
	return nil
}

// recording completes a run like up, and then stores the next adoption record unless the run has skipped a host.
func recording(next func(state.Adoption) *state.Adoption) func(context.Context, *run.Run) (*run.Result, error) {
	return func(ctx context.Context, r *run.Run) (*run.Result, error) {
		result, err := run.Complete(ctx, r)
		if err != nil || len(r.Skipped) > 0 {
			return nil, err
		}
		return result, r.State.SaveAdoption(next(*r.Env.Cluster.Adoption))
	}
}
