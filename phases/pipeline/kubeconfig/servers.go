package kubeconfig

import (
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"clusterctl/components"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/pipeline/session"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// Servers returns the addresses of the API: the spec's endpoint, or else each control plane.
func Servers(c *cluster.Model) []pki.APIEndpoint {
	if name, port, ok := c.Spec.ControlPlaneEndpoint(); ok {
		return []pki.APIEndpoint{{URL: components.URL("https", name, port)}}
	}
	var out []pki.APIEndpoint
	for _, h := range c.Inventory.ControlPlanes() {
		out = append(out, pki.APIEndpoint{Host: h.Name, URL: components.URL("https", h.Address.String(), components.APIServerPort)})
	}
	return out
}

// IsInternal reports whether an address of Servers is behind a bastion or a proxy command.
func IsInternal(c *cluster.Model) bool {
	_, _, ok := c.Spec.ControlPlaneEndpoint()
	return !ok && slices.ContainsFunc(c.Inventory.ControlPlanes(), func(h inventory.Host) bool { return h.SSH.Bastion != nil || h.SSH.Proxy != nil })
}

// probeTimeout limits the connection attempt to one API server.
const probeTimeout = 2 * time.Second

// reachableServers returns Servers, preceded by another default if that one works from this machine. Candidates are the SSH
// addresses of the control-plane nodes, because a private address may not be routed here and the first node may be down.
func reachableServers(ctx context.Context, s session.Session, c *cluster.Model) []pki.APIEndpoint {
	servers, planes := Servers(c), c.Inventory.ControlPlanes()
	if s.Dial == nil || len(planes) == 0 || servers[0].Host == "" || IsInternal(c) {
		return servers
	}
	private := planes[0].SSH.Address != planes[0].Address.String()
	if len(planes) == 1 && !private {
		return servers
	}
	for i, h := range planes {
		address, ca := components.HostPort(h.SSH.Address, components.APIServerPort), c.Secrets.Trusted(pki.ClusterCA)
		if check.Handshake(ctx, s.Dial, address, ca, probeTimeout) != nil || i < len(planes)-1 && !isReady(ctx, s.Dial, address, ca) {
			continue
		}
		if url := components.URL("https", h.SSH.Address, components.APIServerPort); url != servers[0].URL {
			return append([]pki.APIEndpoint{{URL: url}}, servers...)
		}
		return servers
	}
	if private {
		s.Notice("", fmt.Sprintf("the kubeconfig uses the private address %s; %s", planes[0].Address,
			remedy.Do("from outside the cluster's private network, use this command instead, which tunnels through SSH").Run("clusterctl", "kubectl", c.Spec.Path, "--", "get", "nodes")))
	}
	return servers
}

// isReady reports whether the API server at an address can use etcd.
func isReady(ctx context.Context, dial check.Dial, address string, ca []byte) bool {
	ctx, cancel := timescale.WithTimeout(ctx, probeTimeout)
	defer cancel()
	connect := func(ctx context.Context, network, _ string) (net.Conn, error) { return dial(ctx, network, address) }
	return kube.ReadyAt(ctx, connect, ca, components.APIServerPort, "/readyz") == nil
}
