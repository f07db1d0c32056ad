package rotate

import (
	"clusterctl/phases/checks/check"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/model/inputs"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
)

// isPlanned reports whether a command is a routine rotation, as opposed to a revocation or a recovery.
func isPlanned(c command.Command) bool {
	return c == command.RotateKeys || c == command.RotateCertificates
}

// Intent returns what all runs of a command that replaces keys or certificates have in common.
func Intent(c command.Command) run.Intent {
	out := run.Intent{
		Command:            c,
		Operation:          check.Rotate,
		Remove:             run.Removal{KeepWorkers: true},
		Deferral:           &cluster.Deferral{Rekeys: c == command.RotateKeys || c == command.Revoke || c == command.RecoverState},
		OverwritesCAs:      c == command.Revoke || c == command.RecoverCerts, // The hosts may be what is wrong.
		IgnoresAddonHealth: c == command.Revoke,
	}
	if c == command.Revoke || c == command.RecoverCerts {
		out.Addons = run.KeepAddons
	}
	return out
}

// inputs returns the hook that changes the keys before a run plans. turn may be nil.
func (w *Workflow) inputs(turn inputs.Turn) func(*inputs.Sources) {
	return func(src *inputs.Sources) {
		src.Turn, src.PresentCertificates = turn, turn != nil && src.Bundle == nil
		src.Request.Revokes, src.Request.RevokedKeys = w.leaked, w.leakedKeys
		src.Keep = true // A rotation needs no registry passwords.
	}
}

// purpose records the leaked credential and the stage of each key in the history.
func (w *Workflow) purpose(r *run.Run, p *state.Purpose) {
	p.Leaked = w.leaked
	for _, m := range pki.Materials() {
		if stage := r.Model().Secrets.Stage(m); stage != pki.Idle && m != pki.Leaves {
			p.Keys = append(p.Keys, state.KeyStage{Key: m, Stage: stage})
		}
	}
}
