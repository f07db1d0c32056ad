// Package scope has the table that says how a command treats a host in each condition.
package scope

import (
	"slices"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/command"
	"clusterctl/provision/inventory"
)

// Rule is how a command treats a host.
type Rule string

// Values of Rule.
const (
	Include Rule = "include" // the command changes the host
	Skip    Rule = "skip"    // it continues without the host, and fails at the end
	Omit    Rule = "omit"    // it continues without the host, and succeeds
	Refuse  Rule = "refuse"  // it stops before its first change
	// Evict is for a dead server: the command takes it out of etcd, and then treats it like an unreachable worker.
	Evict Rule = "evict"
)

// Excludes reports whether a command continues without the host.
func (r Rule) Excludes() bool { return r == Skip || r == Omit }

// Create is the row of the runs that install a cluster for the first time. A wrong address is then more likely than a host
// that is down.
const Create command.Command = "the first up, and adopt"

// Rules are the rules for the hosts of one role.
type Rules struct{ Unreachable, Isolated Rule }

// Row has the rules of one command. Server stands for the control-plane and etcd hosts.
type Row struct {
	Command        command.Command
	Worker, Server Rules
	FailingWorker  Rule // for a worker that fails a host check
	DeadServer     Rule // for a host of cluster.Model.DeadMinority
}

// Table lists the commands that apply a runbook to all hosts. Other commands use the row of up.
func Table() []Row {
	refuse := Rules{Refuse, Refuse}
	return []Row{
		{command.Up, Rules{Skip, Skip}, refuse, Refuse, Skip},
		{Create, refuse, refuse, Refuse, Refuse},
		{command.RotateCertificates, Rules{Skip, Include}, Rules{Refuse, Include}, Refuse, Skip}, // It waits for no health check.
		{command.RotateKeys, Rules{Skip, Refuse}, refuse, Refuse, Refuse},
		{command.Revoke, Rules{Omit, Omit}, refuse, Omit, Evict},
		{command.RecoverCerts, Rules{Skip, Skip}, refuse, Skip, Skip},
		{command.RecoverState, Rules{Omit, Omit}, refuse, Omit, Refuse}, // Workers use none of the CAs that it replaces.
		{command.Replace, Rules{Skip, Skip}, refuse, Skip, Skip},
		{command.Restore, Rules{Skip, Skip}, refuse, Skip, Evict},
	}
}

// RowFor returns the row that applies to a command.
func RowFor(c command.Command) Row {
	table := Table()
	return table[max(0, slices.IndexFunc(table, func(row Row) bool { return row.Command == c }))]
}

// RuleFor returns a cell of the table.
func RuleFor(c command.Command, role inventory.Role, condition cluster.HostCondition) Rule {
	row := RowFor(c)
	rules := row.Server
	if role == inventory.Worker {
		rules = row.Worker
	}
	switch {
	case condition.Unreachable():
		return rules.Unreachable
	case condition == cluster.Isolated:
		return rules.Isolated
	case condition == cluster.Standby:
		return Omit
	}
	return Include
}
