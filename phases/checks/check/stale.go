package check

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// staleState reports hosts that neither the spec nor the state contains. Another checkout added them, so this one is out of date.
func staleState(ctx context.Context, in Input) []finding.Finding {
	c, names := in.Cluster, unknownMembers(ctx, in)
	do := func(name string) remedy.Steps {
		return remedy.Do("get the updated spec and saved state from whoever added the host").
			Then("to remove the host instead, without draining it").Run("clusterctl", "up", c.Spec.Path, "--allow-remove", name)
	}
	if c.Restore != nil { // The API may be down, and the backup may predate the host. Only the provider knows it then.
		names = append(names, unknownMachines(in)...)
		do = func(string) remedy.Steps {
			return remedy.Do("get the updated spec and saved state from whoever added the host, or add the host to the spec")
		}
	}
	slices.Sort(names)
	var out []finding.Finding
	for _, name := range slices.Compact(names) {
		out = append(out, finding.Finding{Host: name, Check: finding.StaleState, Severity: finding.SeverityError, Remedy: do(name),
			Message: "this host belongs to the cluster, but is missing from your spec and from clusterctl's saved state"})
	}
	return out
}

// unknownMembers returns the Nodes and etcd members that the state lacks, except those named with --allow-remove.
func unknownMembers(ctx context.Context, in Input) []string {
	c := in.Cluster
	if c.HalfRestored() || resumesRestore(in) { // The API may already list the Nodes of the backup.
		return nil
	}
	var out []string
	for _, l := range c.Leaving {
		name := l.Host.Name
		if l.Host.SSH.Address != "" || slices.Contains(in.AllowRemove, name) {
			continue
		}
		node := in.Cluster.Facts[resource.NoNode{Name: name}.Key()]
		registered := node.Exists && node != resource.Gone() && !node.Terminating
		if member, _ := c.Etcd.Members.Find(name, cluster.PeerURL(l.Host)); member.Started || registered && !onlyInBackup(ctx, in.Env, name) {
			out = append(out, name)
		}
	}
	return out
}

// resumesRestore reports whether the run is a restore that the state has recorded as started.
func resumesRestore(in Input) bool {
	if in.Cluster.Restore == nil {
		return false
	}
	id, _, err := in.State.Identity()
	return err == nil && id.Restore != nil
}

// unknownMachines returns the machines that the provider would delete and that the state lacks.
func unknownMachines(in Input) []string {
	var out []string
	for _, change := range in.Provider {
		if _, known := in.Cluster.Before.Get(change.Name); change.Kind == "host" && change.Verb == provision.Delete && !known {
			out = append(out, change.Name)
		}
	}
	return out
}

// onlyInBackup reports whether a restore brought a Node back and its kubelet has not renewed its Lease since.
// The kubelet of a host that was removed while it was unreachable may renew it.
func onlyInBackup(ctx context.Context, e *engine.Env, node string) bool {
	if e.Cluster.RestoredAt.IsZero() {
		return false
	}
	ctx, cancel := timescale.WithIdleTimeout(ctx, ReadinessTimeout)
	defer cancel()
	if _, removed := (inventory.Inventory{Hosts: e.Cluster.Uncleaned}).Get(node); removed {
		if n, err := e.Node(ctx, node); err == nil && n.CreationTimestamp.Time.Before(e.Cluster.RestoredAt) {
			return true
		}
	}
	lease, err := e.Kube.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, node, metav1.GetOptions{})
	if err != nil {
		return apierrors.IsNotFound(err)
	}
	return lease.Spec.RenewTime == nil || !lease.Spec.RenewTime.After(e.Cluster.RestoredAt)
}
