// Package down deletes a cluster, its data and its state.
package down

import (
	"context"
	"errors"
	"fmt"

	"clusterctl/phases/engine"
	"clusterctl/phases/engine/teardown"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/storage/lock"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
)

// ErrNothingLeft says that there is nothing of a cluster to delete.
var ErrNothingLeft = errors.New("nothing is left of the cluster")

// Options are the flags of down.
type Options struct {
	Forget         []string // the hosts that are not cleaned up if they are unreachable
	AbandonBackups bool     // delete the keys even if the backups in the bucket lack them
}

// Down lists what will be deleted and asks for the cluster's name. It then deletes the machines that the provider has
// created, or cleans up the user's hosts. The state goes last. Down returns ErrNothingLeft if there is no cluster.
func Down(ctx context.Context, s session.Session, options Options) error {
	if err := errors.Join(s.Admit(nil, command.Down), inputs.CheckProvider(s.Spec, s.State)); err != nil {
		return err
	}
	plan, err := planDeletion(ctx, s)
	if err != nil {
		return err
	}
	if err := s.Operator.ShowPlan(plan); err != nil {
		return err
	}
	if s.DryRun {
		return session.ErrDryRun
	}
	if err := s.Deadline.Check("the deletion"); err != nil {
		return err
	}
	if err := s.Operator.ConfirmName(ctx, "This cannot be undone.", s.Name()); err != nil {
		return err
	}
	return s.Exclusively(ctx, session.LockRequest{}, func(ctx context.Context, l *session.Locked) (err error) {
		if err := l.Admit(nil, command.Down); err != nil {
			return err
		}
		if !options.AbandonBackups {
			if err := keepUploadsRestorable(s); err != nil {
				return err
			}
		}
		request := session.LockRequest{Need: lock.Any}
		if s.Spec.Spec.Provider.Local == nil { // Local hosts belong to this state directory, which is already locked.
			if request.Hosts, err = s.Inventory(ctx); err != nil {
				return err
			}
		}
		return l.Hold(ctx, request, func(ctx context.Context) error { return remove(ctx, l, options) })
	})
}

func remove(ctx context.Context, l *session.Locked, options Options) (err error) {
	screen := l.OpenScreen()
	defer screen.Close()
	if l.Spec.Spec.Provider.MakesHosts() {
		err = screen.Phase("hosts", "removed with all data", func() error { return destroy(ctx, l.Session, screen) })
	} else {
		err = run.Connect(ctx, l.Session, intent(Runbook()), func(r *run.Run) error {
			r.Lock, r.Screen = l, screen
			return cleanUp(ctx, r, options.Forget)
		})
	}
	if err != nil {
		return err
	}
	l.Record("hosts", "", "delete the cluster", state.Done)
	return l.State.Remove()
}

// keepUploadsRestorable runs before the state is deleted, which may have the only copy of the keys.
func keepUploadsRestorable(s session.Session) error {
	if s.Copies == nil {
		return nil
	}
	_, created, err := s.State.Identity()
	if err == nil && created {
		err = s.Backups().SaveKeysBesideNewest()
	}
	if err == nil {
		return nil
	}
	return remedy.With(remedy.Refuse("cannot make sure that the backups in %v can be restored: %v", s.Copies, err),
		remedy.Do("to delete the cluster and its keys anyway").Run("clusterctl", "down", s.Spec.Path, "--abandon-backups"))
}

// destroy has Kubernetes delete its cloud resources, and then has the provider delete the machines.
func destroy(ctx context.Context, s session.Session, screen *session.Screen) error {
	if s.Spec.Spec.Provider.Cloud() != nil {
		err := run.Connect(ctx, s, run.Intent{}, func(r *run.Run) error {
			if _, err := r.Env.Kube.Discovery().ServerVersionWithContext(ctx); err != nil { // The provider then searches for them.
				screen.Warn("hosts", "skipping the cleanup of cloud resources that Kubernetes created, because the cluster is unreachable", err)
				warnOfLeftovers(s.State, screen)
				return nil
			}
			return teardown.Release(ctx, r.Env.Kube, screen)
		})
		if err != nil {
			return err
		}
	}
	return s.Provider.Destroy(ctx, s.Spec, screen)
}

// warnOfLeftovers names the cloud resources that the last up has recorded.
func warnOfLeftovers(dir *state.Dir, screen *session.Screen) {
	created, err := dir.Made()
	if err != nil {
		screen.Warn("hosts", "cannot list the cloud resources that Kubernetes created", err)
	}
	for _, text := range created {
		screen.Warn("hosts", fmt.Sprintf("%s might be left behind; %s", text, remedy.Do("delete it in the cloud if it still exists")), nil)
	}
}

// intent returns the intent of a run that treats the whole cluster as removed.
func intent(runbook []engine.Phase) run.Intent {
	return run.Intent{Command: command.Down, Runbook: runbook, FullSurvey: true, Inputs: func(src *inputs.Sources) { src.Request.Teardown = true }}
}
