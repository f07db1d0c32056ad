package gate

import (
	"context"
	"time"

	"clusterctl/components"
	"clusterctl/components/vip"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
)

// VirtualIP holds when a host reaches a ready API server of this cluster at the virtual IP.
func VirtualIP(e *engine.Env, h inventory.Host) []health.Condition {
	ip := e.Cluster.Spec.VirtualIP()
	if !ip.IsValid() {
		return nil
	}
	address := components.HostPort(ip.String(), components.APIServerPort)
	return []health.Condition{{Name: "API ready at " + address, Host: h.Name, Timeout: time.Minute, Explain: e.LastLines(h.Name, vip.Name),
		Check: func(ctx context.Context) error {
			handle, err := e.Hosts.Get(h.Name)
			if err != nil {
				return err
			}
			return kube.ReadyAt(ctx, kube.Dial(access.Through(handle, address)), e.Cluster.Secrets.Trusted(pki.ClusterCA), components.APIServerPort, "/readyz")
		},
	}}
}
