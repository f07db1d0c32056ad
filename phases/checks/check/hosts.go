package check

import (
	"context"
	"errors"
	"fmt"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
)

// barred refuses to take a host for dead that leaves and only lacks a login for us: it would run on with the cluster's keys.
func barred(c *cluster.Model, seen cluster.Snapshot) (out []finding.Finding) {
	for _, l := range c.Departing() {
		if away, ok := errors.AsType[*host.UnreachableError](seen.Errors[l.Host.Name]); ok {
			out = append(out, finding.Refusal(l.Host.Name, fmt.Sprintf("cannot remove this host, because the SSH login to %s failed; %v", away.Addr, away.Err),
				remedy.Join(away.Remedy, remedy.Do("alternatively, power off the host and run \"up\" again to remove it without cleanup"))))
		}
	}
	return out
}

// outdatedMachines refuses a spec change that needs a new machine. Each such host must be replaced explicitly.
func outdatedMachines(_ context.Context, in Input) []finding.Finding {
	var out []finding.Finding
	for _, c := range in.Provider {
		if c.Kind == "host" && c.Verb == provision.Replace && c.Name != in.Cluster.Replace.Host {
			out = append(out, finding.Refusal(c.Name, "the spec change requires recreating the machine (changed: "+c.Detail+")",
				nil).
				With(remedy.ReplaceHost(remedy.Do("revert the change, or replace the hosts one at a time"), in.Cluster.Spec.Path, c.Name, "--force")))
		}
	}
	return out
}
