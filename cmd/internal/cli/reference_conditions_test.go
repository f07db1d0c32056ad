package cli

import (
	"testing"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/scope"
)

func conditionsReference(_ *testing.T, p *referencePage) {
	p.paragraphs("# Unhealthy hosts", "Before a command changes a cluster, it determines the condition of each host and of etcd.", "## Hosts")
	p.table("Condition", "Meaning")
	for _, c := range cluster.HostConditions() {
		p.row(string(c.Condition), c.Meaning)
	}
	p.paragraphs("A host is *unreachable* if it is LoginRefused, NoSSH, Down or Unknown. A *server* is a control-plane or etcd host.\n" +
		"A *failing* worker responds, but fails a host check. A *dead* server is Down while most control planes respond, and most etcd members respond and have their data.\n" +
		"With *skip*, the command continues without the host and exits with 4. With *omit*, it continues without the host and exits with 0.\n" +
		"In both cases, run `up` when the host is back. With *refuse*, the command stops before its first change.\n" +
		"With *evict*, it takes the host out of etcd, and treats it like an unreachable worker. A revocation cannot do that with an external etcd.")
	p.table("Command", "Unreachable worker", "Isolated worker", "Failing worker", "Unreachable server", "Isolated server", "Dead server")
	for _, row := range scope.Table() {
		name := string(row.Command)
		if row.Command != scope.Create {
			name = inlineCode(name)
		}
		p.row(name, string(row.Worker.Unreachable), string(row.Worker.Isolated), string(row.FailingWorker), string(row.Server.Unreachable), string(row.Server.Isolated), string(row.DeadServer))
	}
	p.paragraphs("The row of `up` also applies to `upgrade`, and that of `--ca` to the other keys. It does not apply to the host that `replace` names.\n"+
		"A run does not skip a dead server if it changes versions or etcd's members, or stops a member that the quorum needs.\n"+
		"A run includes an isolated host if it has no changes, or if it changes host settings, which may be the repair.\n"+
		"[Standby hosts](../guides/autoscaling.md) are updated separately.", "## etcd")
	p.table("Condition", "Meaning")
	for _, c := range cluster.EtcdConditions() {
		p.row(string(c.Condition), c.Meaning)
	}
}
