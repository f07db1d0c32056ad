// Package pending lists the operations that have begun and not ended, and decides which command may run during which.
// It does no I/O.
package pending

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/phases/storage/state"
	"clusterctl/pki"
	"clusterctl/provision/remedy"
)

// Kind is the type of an unfinished operation. Its values are stable across releases.
type Kind string

// Values of Kind.
const (
	InterruptedRestore Kind = "restore"
	UnappliedRestore   Kind = "unapplied-restore" // the previous etcd cluster still has a quorum; it blocks no command
	PartialAdoption    Kind = "partial-adoption"  // converting or rolling back
	OpenAdoption       Kind = "open-adoption"
	FinalizingAdoption Kind = "finalizing-adoption"
	Revocation         Kind = "revocation"
	Rotation           Kind = "rotation"
	PausedUpgrade      Kind = "paused-upgrade"
	StoppedRollout     Kind = "stopped-rollout" // an up or upgrade that failed or was interrupted
	RollingReboot      Kind = "reboot"
	Replacement        Kind = "replacement"
)

// Operation is one unfinished operation.
type Operation struct {
	Kind    Kind           `json:"kind"`
	Since   time.Time      `json:"since,omitzero"`  // zero if no record has the time
	Hosts   []string       `json:"hosts,omitempty"` // that it has reached; empty if it concerns the whole cluster
	Message string         `json:"message"`
	Resume  remedy.Command `json:"resume"`
	Abandon remedy.Command `json:"abandon,omitempty"` // empty if it can only be finished

	Command command.Command `json:"-"` // of Resume; the zero value stands for up
	// SwitchedCA is set for a rotation of the cluster CA that only has to drop the previous CA.
	SwitchedCA bool `json:"-"`

	advice remedy.Steps // replaces the usual sentence about the two commands
}

// MarshalJSON adds the words of Resume, which a script can run without a shell.
func (o Operation) MarshalJSON() ([]byte, error) {
	type fields Operation
	return json.Marshal(struct {
		fields
		Args []string `json:"resumeArgs"`
	}{fields(o), o.Resume})
}

// Advice says how to end the operation.
func (o Operation) Advice() remedy.Steps {
	if len(o.Abandon) == 0 {
		return o.advice.Or(remedy.Do("to finish it").Run(o.Resume...))
	}
	return o.advice.Or(remedy.Do("to finish it").Run(o.Resume...).Then("to abandon it").Run(o.Abandon...))
}

// Repair returns the repair that resumes the operation.
func (o Operation) Repair(action remedy.Steps) *remedy.Repair {
	return o.Command.Repair(action, o.Resume)
}

// Problem returns the message and the advice.
func (o Operation) Problem() remedy.Problem {
	return remedy.Problem{Cause: o.Message, Steps: o.Advice()}
}

// Records are the parts of the state that outlive a command.
type Records struct {
	Spec              string // its path
	Restore           state.Restore
	Unapplied         bool   // Restore is an UnappliedRestore
	NewerData         string // the value of --from for data that repeating Restore might discard; may be empty
	Adoption          *state.Adoption
	Leaked            []string
	Rotations         map[pki.Material]pki.Stage
	Recovering        bool // "state recover" has yet to replace the CAs whose keys are lost
	DropsTokenKey     bool // the state no longer has the previous service account key, but hosts may
	Reboot            state.Reboot
	Replacement       state.Replacement
	UnrecordedUpgrade bool        // the hosts are partly upgraded, by a run that used another copy of the state
	Runs              []state.Run // oldest first, from the last one that Settles
}

// List returns the unfinished operations, in the order in which they should be ended.
func List(r Records) []Operation {
	return slices.Concat(r.restore(), r.adoption(), r.keys(), r.rollout(), r.reboot(), r.replacement())
}

// Find returns the first operation of a kind.
func Find(list []Operation, kind Kind) (Operation, bool) {
	if i := slices.IndexFunc(list, func(o Operation) bool { return o.Kind == kind }); i >= 0 {
		return list[i], true
	}
	return Operation{}, false
}

// line returns a command line for the spec.
func (r Records) line(c command.Command, args ...string) remedy.Command {
	return remedy.Clusterctl(string(c), r.Spec, args...)
}

func (r Records) restore() []Operation {
	if r.Restore.ID == "" {
		return nil
	}
	resume := cluster.RestoreCommand(r.Spec, r.Restore.From)
	o := Operation{Kind: InterruptedRestore, Command: command.Restore, Since: r.last(command.Restore).Started, Message: "an etcd restore was interrupted before it finished on all hosts", Resume: resume,
		advice: remedy.Do("continue with the same backup").Run(resume...).Then("if that backup does not work, choose another").Run("clusterctl", "etcd", "backups", r.Spec)}
	switch {
	case r.Unapplied:
		o.Kind, o.Message, o.Abandon = UnappliedRestore, "an etcd restore was interrupted, and etcd still has a quorum with the data from before it", r.line(command.Up)
		o.advice = remedy.Do("to keep the current data, abandon the restore").Run(o.Abandon...).Then("only to discard all changes since the backup").Run(resume...)
	case r.NewerData != "":
		o.Resume = cluster.RestoreCommand(r.Spec, r.NewerData)
		o.advice = remedy.Do("finish it with the newest data").Run(o.Resume...).Then("only to discard all changes since the backup that it began with").Run(resume...)
	}
	return []Operation{o}
}

func (r Records) adoption() []Operation {
	a := r.Adoption
	if a == nil {
		return nil
	}
	adopt, rollBack, finalize := r.line(command.Adopt), r.line(command.Adopt, "--rollback"), r.line(command.Adopt, "--finalize")
	o := Operation{Kind: PartialAdoption, Command: command.Adopt, Since: a.Since, Message: "the cluster is only partly converted from kubeadm", Resume: adopt, Abandon: rollBack, advice: CloseAdoption(*a, r.Spec)}
	switch a.Stage {
	case state.RollingBack:
		o.Resume, o.Abandon = rollBack, adopt
	case state.Converted:
		o.Kind, o.Message, o.Resume = OpenAdoption, "the adoption from kubeadm is open", finalize
	case state.Finalizing:
		o.Kind, o.Message, o.Resume, o.Abandon = FinalizingAdoption, "the adoption from kubeadm is only partly finalized", finalize, nil
	}
	return []Operation{o}
}

// CloseAdoption returns the commands that continue an open adoption.
func CloseAdoption(a state.Adoption, spec string) remedy.Steps {
	switch a.Stage {
	case state.Converting:
		return remedy.Do("to resume the adoption").Run("clusterctl", "adopt", spec).Then("to return to kubeadm").Run("clusterctl", "adopt", spec, "--rollback")
	case state.RollingBack:
		return remedy.Do("to finish the rollback").Run("clusterctl", "adopt", spec, "--rollback").Then("to keep the cluster with clusterctl").Run("clusterctl", "adopt", spec)
	case state.Finalizing:
		return remedy.Do("to finish finalizing").Run("clusterctl", "adopt", spec, "--finalize")
	}
	return remedy.Do("to make the adoption permanent").Run("clusterctl", "adopt", spec, "--finalize").Then("to return to kubeadm").Run("clusterctl", "adopt", spec, "--rollback")
}

// keys returns the revocations, or else the rotations. A revocation consists of rotations.
func (r Records) keys() (out []Operation) {
	effect := ""
	if r.DropsTokenKey {
		effect = "; applying the spec invalidates all service account tokens that the previous key has signed"
	}
	for _, what := range r.Leaked {
		resume := r.line(command.Revoke, "--leaked", what)
		out = append(out, Operation{Kind: Revocation, Command: command.Revoke, Since: r.last(command.Revoke).Started, Resume: resume, advice: remedy.Do("finish the revocation").Run(resume...),
			Message: "the leaked " + what + " credential may still work, because its revocation has not finished" + effect})
	}
	if len(out) > 0 {
		return out
	}
	if r.Recovering {
		resume := r.line(command.RecoverState)
		return []Operation{{Kind: Rotation, Command: command.RecoverState, Since: r.last(command.RecoverState).Started, Resume: resume, advice: remedy.Do("finish the recovery").Run(resume...),
			Message: "the recovery of the state is not finished, because the CAs whose keys are lost are still trusted"}}
	}
	flags := map[pki.Material][]string{
		pki.Material(pki.ClusterCA): {"--ca", "cluster"}, pki.Material(pki.EtcdCA): {"--ca", "etcd"}, pki.Material(pki.FrontProxyCA): {"--ca", "front-proxy"},
		pki.ServiceAccountKeys: {"--service-account-key"}, pki.EncryptionKeys: {"--encryption-key"},
	}
	for _, m := range slices.Sorted(maps.Keys(r.Rotations)) {
		rotate := slices.Clip(r.line(command.RotateCertificates, flags[m]...))
		o := Operation{Kind: Rotation, Command: command.RotateKeys, Since: r.last(command.RotateCertificates).Started, Message: "a rotation is not finished (" + m.Title() + ")",
			Resume: rotate, Abandon: append(rotate, "--rollback")}
		if r.Rotations[m] == pki.Switched && (m == pki.ServiceAccountKeys || m == pki.Material(pki.ClusterCA)) {
			o.SwitchedCA = m == pki.Material(pki.ClusterCA)
			o.Resume = append(rotate, "--drop-previous")
		}
		out = append(out, o)
	}
	return out
}

func (r Records) reboot() []Operation {
	if len(r.Reboot.Hosts) == 0 {
		return nil
	}
	return []Operation{{Kind: RollingReboot, Command: command.Reboot, Since: r.Reboot.Started, Hosts: slices.Sorted(maps.Keys(r.Reboot.Hosts)), Message: "a rolling reboot is not finished",
		Resume: r.resume(r.last(command.Reboot), command.Reboot), Abandon: r.line(command.Up)}}
}

func (r Records) replacement() []Operation {
	if r.Replacement == (state.Replacement{}) {
		return nil
	}
	flag := "--outdated"
	if r.Replacement.Unhealthy {
		flag = "--unhealthy"
	}
	return []Operation{{Kind: Replacement, Command: command.Replace, Since: r.last(command.Replace).Started, Hosts: strings.Fields(r.Replacement.Host), Message: "a rolling replacement is not finished",
		Resume: r.line(command.Replace, flag), Abandon: r.line(command.Up)}}
}
