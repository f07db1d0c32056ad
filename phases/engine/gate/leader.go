package gate

import (
	"context"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
)

// ControllerLease frees the Lease of a controller manager that has been restarted. The process does not release it, so no
// controller would work until it expires. Errors are ignored, because the Lease then expires as usual.
func ControllerLease(e *engine.Env) []health.Condition {
	if !e.Cluster.APIResponded() || e.Cluster.Adoption != nil {
		return nil
	}
	return []health.Condition{{Name: "controller manager's Lease checked", Timeout: 3 * time.Second, Check: func(ctx context.Context) error {
		_ = freeControllerLease(ctx, e)
		return nil
	}}}
}

func freeControllerLease(ctx context.Context, e *engine.Env) error {
	const component = "kube-controller-manager"
	leases := e.Kube.CoordinationV1().Leases(metav1.NamespaceSystem)
	lease, err := leases.Get(ctx, component, metav1.GetOptions{})
	if err != nil || lease.Spec.HolderIdentity == nil || lease.Spec.RenewTime == nil {
		return err
	}
	hostname, _, _ := strings.Cut(*lease.Spec.HolderIdentity, "_")
	holders := e.Cluster.Where(e.Cluster.Known().ControlPlanes(), func(s cluster.HostStatus) bool { return s.Hostname == hostname })
	if len(holders) != 1 {
		return nil
	}
	starts, err := askUnits(ctx, e, holders[0], component+".service")
	if err != nil || !lease.Spec.RenewTime.Time.Before(starts[component+".service"].At) { // Both times are by that host's clock.
		return err
	}
	lease.Spec.HolderIdentity = nil
	_, err = leases.Update(ctx, lease, metav1.UpdateOptions{}) // It conflicts with any renewal.
	return err
}
