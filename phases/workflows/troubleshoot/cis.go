package troubleshoot

import (
	"context"

	"clusterctl/phases/diagnostics/cis"
	"clusterctl/phases/engine"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// CIS audits the cluster against the CIS Kubernetes Benchmark. It needs no bundle and no lock, and changes nothing.
func CIS(ctx context.Context, s session.Session) (out []cis.Item, err error) {
	err = run.Read(ctx, s, func(e *engine.Env) error {
		awake := e.Cluster.Awake(e.Cluster.Inventory.Hosts)
		hosts := make([]cis.Host, len(awake))
		err := fanout.Each(ctx, s.Parallel, awake, func(i int, h inventory.Host) error {
			handle, err := e.Hosts.Get(h.Name)
			if err == nil {
				hosts[i] = cis.Ask(ctx, handle, cis.Roles{
					Plane: h.Role == inventory.ControlPlane, Etcd: e.Cluster.Inventory.RunsEtcd(h), Node: h.Role != inventory.Etcd,
				})
			}
			return err
		})
		if err != nil {
			return err
		}
		pods := e.Cluster.Network()
		objects, err := cis.Look(ctx, e.Kube, s.Spec, pods.Enforces, !pods.Brought())
		if err != nil {
			return remedy.With(err, remedy.Do("check the cluster's health").Run("clusterctl", "status", s.Spec.Path))
		}
		out = cis.Judge(hosts, objects)
		return nil
	})
	return out, err
}
