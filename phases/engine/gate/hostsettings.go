package gate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/inventory"
)

// leaseTimeout covers several renewals. A kubelet renews its Lease every 10 seconds.
const leaseTimeout = time.Minute

// StillHealthy holds when the components that worked before the run still work on a host. It ignores the others,
// because a later phase or the change itself may be their repair.
func StillHealthy(e *engine.Env, h inventory.Host) []health.Condition {
	c := e.Cluster
	if c.Restore != nil {
		return nil
	}
	var member, out []health.Condition
	if m, ok := c.Etcd.Members.Find(h.Name, cluster.PeerURL(h)); ok && m.Alive && c.Etcd.Leader != "" {
		member = EtcdMember(e, h)
	}
	if c.Running[h.Name]["kube-apiserver"] != "" && c.WasReady(h.Name) {
		out = append(out, APIServer(e, h)...)
	}
	if c.WasReady(h.Name) {
		out = append(out, e.HTTP(h.Name, "kubelet", "healthy", components.KubeletHealthPort, "/healthz"), leaseRenewed(e, h))
		out = append(out, NodeRestarted(e, h)...)
	}
	for i := range out {
		out[i] = explainedBy(member, out[i])
	}
	return slices.Concat(member, out)
}

// explainedBy makes a condition that times out report a dependency that fails too. etcd can pass its own condition and
// crash afterwards. Each dependency needs an Explain, and a Check that is safe for concurrent use.
func explainedBy(dependencies []health.Condition, c health.Condition) health.Condition {
	own := c.Explain
	c.Explain = func(ctx context.Context) string {
		for _, d := range dependencies {
			if err := d.Check(ctx); err != nil {
				return fmt.Sprintf("%q also fails: %v\n%s", d.Name, err, d.Explain(ctx))
			}
		}
		if own == nil {
			return ""
		}
		return own(ctx)
	}
	return c
}

// leaseRenewed holds when the kubelet has reached the API after the change. The Ready condition lags by most of a minute.
func leaseRenewed(e *engine.Env, h inventory.Host) health.Condition {
	var first *metav1.MicroTime
	return health.Condition{
		Name: "kubelet renews its Lease", Host: h.Name, Timeout: leaseTimeout, Every: 500 * time.Millisecond, Explain: e.LastLines(h.Name, "kubelet"),
		Check: func(ctx context.Context) error {
			lease, err := e.Kube.CoordinationV1().Leases(corev1.NamespaceNodeLease).Get(ctx, h.Name, metav1.GetOptions{})
			if err != nil {
				return err
			}
			if first == nil {
				first = lease.Spec.RenewTime
			}
			if first.Equal(lease.Spec.RenewTime) {
				return errors.New("the kubelet has not renewed its Lease since the change")
			}
			return nil
		},
	}
}
