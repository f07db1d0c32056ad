package check

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/resource"
	"clusterctl/phases/cluster"
	"clusterctl/phases/engine"
	"clusterctl/phases/finding"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// StaleState reports cluster members that neither the spec nor the state contains. Another checkout added them, so this
// one is out of date. Hosts in allowed may be removed anyway.
func StaleState(ctx context.Context, e *engine.Env, facts resource.Facts, allowed []string) []finding.Finding {
	c := e.Cluster
	if len(c.HalfRestored()) > 0 {
		return nil
	}
	var out []finding.Finding
	for _, l := range c.Leaving {
		name := l.Host.Name
		if l.Host.SSH.Address != "" || slices.Contains(allowed, name) {
			continue
		}
		node := facts[resource.NoNode{Name: name}.Key()]
		registered := node.Exists && node != resource.Gone() && node.Detail == "" // A Node with a detail is terminating.
		if member, _ := c.Members.Find(name, cluster.PeerURL(l.Host)); !member.Started && (!registered || onlyInBackup(ctx, e, name)) {
			continue
		}
		out = append(out, finding.Finding{Host: name, Check: finding.StaleState, Severity: finding.SeverityError,
			Message: "the host is a cluster member but is in neither the spec nor the state, so this checkout is out of date",
			Remedy:  remedy.Textf("update the spec and the state; to remove the host without a drain, run: clusterctl up %s --allow-remove %s", c.Spec.Path, name)})
	}
	return out
}

// onlyInBackup reports whether a restore brought a Node back and its kubelet has not renewed its Lease since.
func onlyInBackup(ctx context.Context, e *engine.Env, node string) bool {
	if e.Cluster.RestoredAt.IsZero() {
		return false
	}
	ctx, cancel := timescale.WithTimeout(ctx, readinessTimeout)
	defer cancel()
	lease, err := e.Kube.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, node, metav1.GetOptions{})
	if err != nil {
		return apierrors.IsNotFound(err)
	}
	return lease.Spec.RenewTime == nil || !lease.Spec.RenewTime.After(e.Cluster.RestoredAt)
}
