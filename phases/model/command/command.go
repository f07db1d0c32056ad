// Package command enumerates the commands that the tables in packages pending and scope distinguish.
package command

import (
	"clusterctl/provision/remedy"
)

// Command identifies what a user has asked for. The zero value is a command that only reads.
type Command string

// Values of Command.
const (
	Up                 Command = "up" // also upgrade, and their plans
	RotateCertificates Command = "certs rotate"
	RotateKeys         Command = "certs rotate --ca" // also the other keys
	Revoke             Command = "certs revoke"
	RecoverCerts       Command = "certs recover"
	RecoverState       Command = "state recover"
	Reboot             Command = "reboot"
	Replace            Command = "replace" // also with --unhealthy
	ReplaceOutdated    Command = "replace --outdated"
	Backup             Command = "etcd backup"
	Defragment         Command = "etcd defrag"
	Import             Command = "etcd import"
	Restore            Command = "etcd restore"
	Adopt              Command = "adopt"
	Down               Command = "down"
	Doctor             Command = "doctor"
)

// Recorded returns the command of an invocation in the journal. "up --phase NAME" equals no constant, because it
// applies only a part of the spec.
func Recorded(invocation string) Command {
	switch invocation {
	case "upgrade":
		return Up
	case "adopt --finalize", "adopt --rollback":
		return Adopt
	}
	return Command(invocation)
}

// repairs assigns the commands to the kinds of repair, which order doctor's next steps. The first match counts.
var repairs = []struct {
	command Command
	kind    remedy.Kind
}{
	{Up, remedy.Apply}, {Up, remedy.EndSecondCluster}, {RotateKeys, remedy.RotateKeys}, {RotateCertificates, remedy.RotateKeys},
	{Revoke, remedy.Revoke}, {RecoverCerts, remedy.RecoverCerts}, {RecoverState, remedy.RecoverState}, {Reboot, remedy.Reboot},
	{Replace, remedy.Replace}, {Defragment, remedy.Defragment}, {Restore, remedy.Restore}, {Adopt, remedy.Adopt},
}

// OfRepair returns the command that a repair runs. It returns the zero value for a manual repair or another program.
func OfRepair(kind remedy.Kind) Command {
	for _, r := range repairs {
		if r.kind == kind {
			return r.command
		}
	}
	return ""
}

// Repair returns the repair that runs a line of this command.
func (c Command) Repair(action remedy.Steps, line remedy.Command) *remedy.Repair {
	for _, r := range repairs {
		if r.command == c {
			return remedy.Run(r.kind, action, line)
		}
	}
	return remedy.Run(remedy.Apply, action, line)
}
