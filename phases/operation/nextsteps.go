package operation

import (
	"slices"
	"strings"

	"clusterctl/phases/advice"
	"clusterctl/phases/cluster"
	"clusterctl/phases/finding"
)

// NextSteps returns the steps that repair the errors and finish an interrupted run.
func (c Checkup) NextSteps() []advice.Step {
	model := c.View.Prepared.Cluster
	in := advice.Input{Spec: model.Spec.Path, Unfinished: c.View.Unfinished, Findings: slices.DeleteFunc(slices.Clone(c.Findings), func(f finding.Finding) bool {
		return !f.Blocks() && !strings.HasPrefix(f.Message, unfinishedRun)
	})}
	if members := model.Inventory.Members(); c.View.observed.EtcdDown && !model.Etcd.CertificatesExpired && len(members) > 0 {
		in.Outage = &advice.Outage{Restore: model.RestoreNewest()}
		intact := 0
		for _, h := range members {
			switch status := model.Hosts[h.Name]; {
			case status.Reach == cluster.Unreachable:
				in.Outage.Unreachable = append(in.Outage.Unreachable, h.Name)
			case status.Reach == cluster.Absent, status.EtcdData != cluster.NoData: // The provider can start a stopped machine.
				intact++
			}
		}
		in.Outage.Startable = 2*intact > max(len(members), len(model.Before.Members()))
	}
	return advice.Steps(in)
}
