// Package rotate replaces certificates, CAs and keys while the cluster serves. It is the workflow of "certs rotate",
// "certs recover" and "certs revoke". Package rekey has the stages of each kind of key.
package rotate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"clusterctl/phases/backup"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine/rekey"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/workflows/etcdsnapshot"
	"clusterctl/pki"
	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
)

// Rotate moves the requested materials through their stages, see pki.Stage. Each stage is one run, and every host has its
// result before the next one begins. The same command therefore continues a rotation that was interrupted or had to skip a
// host. A request without materials renews the certificates that are due.
func Rotate(ctx context.Context, s session.Session, request rekey.Request) (*run.Result, error) {
	stored, err := s.Keys()
	if err != nil {
		return nil, err
	}
	if slices.Contains(request.Materials, pki.Leaves) && stored.SignerLost() {
		return nil, remedy.With(remedy.Refuse("cannot reissue the certificates, because the key of a CA is lost"), remedy.Do("finish the recovery").Run("clusterctl", "state", "recover", s.Spec.Path))
	}
	s, end := s.StayVisible()
	defer end()
	w := New(s, commandOf(request))
	switch {
	case w.intent.Command == command.RotateKeys && !request.Back:
		err = w.refuseStrangers(ctx)
	case w.intent.Command == command.RotateCertificates:
		w.certificatesOnly, err = w.onlyReissues(ctx)
	}
	if err != nil {
		return nil, err
	}
	err = w.Advance(ctx, request)
	return w.Result, cmp.Or(err, w.BackUpKeys(ctx))
}

func commandOf(request rekey.Request) command.Command {
	switch {
	case len(request.Materials) == 0:
		return command.RecoverCerts
	case slices.ContainsFunc(request.Materials, func(m pki.Material) bool { return m != pki.Leaves }):
		return command.RotateKeys
	}
	return command.RotateCertificates
}

// Workflow is the progress of one command that rotates keys.
type Workflow struct {
	session.Session
	Result *run.Result // of the latest run

	intent           run.Intent // what all runs have in common
	stages           *rekey.Rotator
	outlook          *outlook // nil until the request is known
	leaked           string   // the credential that a revocation is for
	leakedKeys       leakedKeys
	certificatesOnly bool            // see reissue
	omitted          []string        // the unreachable workers that the command succeeds without
	lostAccess       remedy.Problems // the warnings about the pods that a revocation could not restart
}

// New starts the workflow of a command.
func New(s session.Session, c command.Command) *Workflow {
	s.LoginKey = new(rekey.LoginKeyChange)
	if !isPlanned(c) {
		s.State.Emergency = true
	}
	w := &Workflow{Session: s, intent: Intent(c)}
	w.intent.Inputs, w.intent.Purpose = w.inputs(nil), w.purpose
	w.stages = &rekey.Rotator{
		Spec: s.Spec, State: s.State, ResumesRollback: s.RepeatsUnfinishedRun("--rollback"),
		Up: w.Stage, Inspect: w.inspect, ReplacePods: w.replacePods, RenewAgentTokens: w.renewAgentTokens, RestartFailed: s.RecordStop,
		Width: width, ReplaceDaemonPods: w.replaceDaemonPods,
		Progress: func() (event.Sink, func()) {
			screen := s.OpenScreen()
			return screen, screen.Close
		},
		BeforeRestart: func(ctx context.Context, clients *access.Clients, to event.Sink) error {
			if err := s.Guard(clients, to).Hold(ctx, "pods"); err != nil {
				return err
			}
			return s.Deadline.Check("the restart of pods")
		},
	}
	return w
}

// Advance runs the stages that a request asks for, and verifies that each component serves its new certificate.
func (w *Workflow) Advance(ctx context.Context, request rekey.Request) (err error) {
	if request.Materials, err = w.stages.Managed(request.Materials); err != nil {
		return err
	}
	if w.outlook == nil {
		if err := w.foresee(request); err != nil {
			return err
		}
	}
	switch request.CertificatesOnly = w.certificatesOnly; {
	case len(request.Materials) == 0:
		err = w.stages.Up(ctx, inputs.KeyChange{}, false)
	case request.Back:
		for i := 0; i < len(request.Materials) && err == nil; i++ {
			err = w.stages.Rollback(ctx, request.Materials[i])
		}
	default:
		err = w.stages.Advance(ctx, request)
	}
	if err != nil {
		return err
	}
	if err = w.awaitNewCertificates(ctx); err != nil {
		return remedy.With(fmt.Errorf("the rotation finished, but verification failed: %w", err), remedy.Do("for details").Run("clusterctl", "certs", "check", w.Spec.Path))
	}
	if err = w.stages.CheckDependents(ctx, request.Materials); err != nil && request.Revokes && ctx.Err() == nil {
		w.Warnf("certificates", "%v", err)
		return nil
	}
	return err
}

// Stage applies a key change to all hosts in one run. It prompts unless confirmed is set.
func (w *Workflow) Stage(ctx context.Context, change inputs.KeyChange, confirmed bool) (err error) {
	intent := w.intent
	intent.Inputs, intent.Notes, intent.Confirmed, w.Result = w.inputs(change.Apply), remedy.Notes(change.Notes...), confirmed, nil
	intent.IgnoresAddonHealth = intent.IgnoresAddonHealth || change.Apply != nil
	if w.certificatesOnly {
		w.Result, err = reissue(ctx, w.Session, intent)
		return err
	}
	if !confirmed && w.outlook != nil {
		intent.Later = w.outlook.impact
		if w.outlook.restartsPods {
			intent.Checks = append(slices.Clone(intent.Checks), check.PodRestarts())
		}
	}
	r, err := run.Inspect(ctx, w.Session, intent, check.Plan)
	if err != nil {
		return err
	}
	defer r.Close()
	if why := r.ForcedUpgrade; why != nil && isPlanned(intent.Command) {
		return remedy.With(remedy.Refuse("the rotation would also upgrade the cluster; %v", why), remedy.Do("apply the upgrade first").Run("clusterctl", "up", r.Spec.Path))
	}
	w.Spec = r.Spec // If this stage leaves an upgrade pending, all later ones do.
	if w.Result, err = r.Execute(ctx); w.Result != nil {
		w.omitted = w.Result.Omitted // An earlier stage may have missed a host that this one has updated.
	}
	return err
}

// inspect connects to the cluster between two stages.
func (w *Workflow) inspect(ctx context.Context, do func(*access.Clients) error) error {
	return run.Connect(ctx, w.Session, w.intent, func(r *run.Run) error { return do(r.Env.Clients) })
}

// BackUpKeys takes a backup unless one has the current keys. The state in an older backup no longer gives access to the cluster.
func (w *Workflow) BackUpKeys(ctx context.Context) error {
	if w.DryRun || len(w.Spec.Spec.State.AgeRecipients) == 0 || w.Spec.Spec.Etcd.External != nil {
		return nil
	}
	keys, err := w.Keys()
	if err != nil {
		return err
	}
	kept, err := backup.List(w.State)
	if err != nil || slices.ContainsFunc(kept, func(k backup.Kept) bool {
		return k.Record != nil && k.Record.ClusterUID == keys.ClusterUID() && k.Record.Turns == keys.Turns()
	}) {
		return err
	}
	retry := remedy.Do("take a backup that includes the new keys").Run("clusterctl", "etcd", "backup", w.Spec.Path)
	if _, err := etcdsnapshot.Take(ctx, w.Session, nil); err != nil && w.RequiresOffSite() && !w.State.Emergency {
		return remedy.With(fmt.Errorf("the keys are replaced, but the backup that includes them failed: %v", err), retry)
	} else if err != nil {
		w.Advise("certificates", remedy.Problemf("the post-rotation backup failed: %v", err).With(retry))
	}
	return nil
}
