package check

import (
	"context"
	"fmt"
	"slices"

	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// evenHostCount refuses an even number of control-plane or etcd hosts, unless the cluster has that number already, or
// reaches it by removing failed hosts.
func evenHostCount(_ context.Context, in Input) (out []finding.Finding) {
	c := in.Cluster
	for _, group := range []struct {
		role  inventory.Role
		title string
	}{{inventory.ControlPlane, "control-plane hosts"}, {inventory.Etcd, "etcd hosts"}} {
		otherRole := func(h inventory.Host) bool { return h.Role != group.role }
		wanted := len(slices.DeleteFunc(slices.Clone(c.Inventory.Hosts), otherRole))
		present := slices.DeleteFunc(slices.Clone(c.Before.Hosts), otherRole)
		working := slices.DeleteFunc(slices.Clone(present), func(h inventory.Host) bool { return leavesAfterFailure(c, h) })
		if wanted%2 == 1 || wanted == 0 || len(working) <= wanted && wanted <= len(present) {
			continue
		}
		out = append(out, finding.Refusal(c.Spec.Path,
			fmt.Sprintf("the spec has %d %s, which tolerate no more failures than %d; an even number is allowed only after the removal of a failed host", wanted, group.title, wanted-1),
			remedy.Do("list 1, 3 or 5 %s", group.title)))
	}
	return out
}

// leavesAfterFailure reports whether a host is no longer in the spec, and is not known to work.
func leavesAfterFailure(c *cluster.Model, h inventory.Host) bool {
	i := slices.IndexFunc(c.Leaving, func(l cluster.Leaver) bool { return l.Host.Name == h.Name })
	if i < 0 {
		return false
	}
	if c.Before.RunsEtcd(h) {
		member, _ := c.Etcd.Members.Find(h.Name, cluster.PeerURL(h))
		return !member.Alive
	}
	return c.Leaving[i].Away || !c.Hosts[h.Name].NodeReady
}
