package check

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// UnlistedNode reports a Node whose host is not in the spec.
func UnlistedNode(c *cluster.Model, name string) finding.Finding {
	f := finding.Finding{Host: name, Check: finding.Status, Code: "unlisted-nodes", Severity: finding.SeverityWarning, Message: "node " + name + " is not in the spec",
		Remedy: remedy.Do("keep new pods away from it").Run("clusterctl", "kubectl", c.Spec.Path, "--", "cordon", name).
			Then("to clean up its host, add the host to the spec, run \"up\", and remove it again")}
	if slices.ContainsFunc(c.Uncleaned, func(h inventory.Host) bool { return h.Name == name }) {
		f.Message += "; its host was removed while it was unreachable, and has returned; the node gets no pods"
		f = f.With(remedy.Up(remedy.Do("clean up the host and delete the node"), c.Spec.Path, name), remedy.Do("to keep its volumes, add it to the spec again"))
	}
	return f
}

// unlistedNodes reports the Nodes that registered themselves. Those that clusterctl has labeled are among the hosts that leave.
func unlistedNodes(_ context.Context, in Input) (out []finding.Finding) {
	if in.Observed.Nodes == nil {
		return nil
	}
	known := sets.New(in.Cluster.Known().Names()...)
	for _, n := range in.Observed.Nodes.Items {
		if !known.Has(n.Name) {
			out = append(out, UnlistedNode(in.Cluster, n.Name))
		}
	}
	return out
}
