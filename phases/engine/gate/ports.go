package gate

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/components"
	"clusterctl/components/network"
	"clusterctl/phases/clients/dataplane"
	"clusterctl/phases/model/cluster"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// link is a TCP connection that one host must be able to open to another.
type link struct {
	from, to *inventory.Host
	port     int
	purpose  string
}

func (l link) address() netip.AddrPort { return netip.AddrPortFrom(l.to.Address, uint16(l.port)) }

// links derives connections from the firewall rules of docs/reference/ports.md. For each rule, every host is at least
// once the client and once the server, so the number of connections grows linearly.
func links(c *cluster.Model) (out []link) {
	roles := map[layout.Peer]inventory.Role{layout.ControlPlanes: inventory.ControlPlane, layout.EtcdHosts: inventory.Etcd, layout.Workers: inventory.Worker}
	online := map[inventory.Role][]*inventory.Host{}
	for i := range c.Inventory.Hosts {
		if h := &c.Inventory.Hosts[i]; c.Hosts[h.Name].Online() {
			online[h.Role] = append(online[h.Role], h)
		}
	}
	hosts := func(peer layout.Peer, onlyMembers bool) []*inventory.Host {
		return slices.DeleteFunc(slices.Clone(online[roles[peer]]), func(h *inventory.Host) bool { return onlyMembers && !c.Inventory.RunsEtcd(*h) })
	}
	for _, r := range layout.Rules(c.Spec, spec.CloudAccess{}, false) {
		if r.Protocol != "tcp" || r.First != r.Last || r.First == components.TransferPort { // The test pod uses the tunnels' UDP ports.
			continue
		}
		from := hosts(r.From, r.First == components.EtcdPeerPort)
		to := hosts(r.To, slices.Contains([]int{components.EtcdClientPort, components.EtcdPeerPort, components.EtcdMetricsPort}, r.First))
		for i := 0; i < max(len(from), len(to)) && min(len(from), len(to)) > 0; i++ {
			if l := (link{from[(i+1)%len(from)], to[i%len(to)], r.First, r.Why}); l.from != l.to {
				out = append(out, l)
			}
		}
	}
	return out
}

// essentialPorts returns by client the links between some hosts without which Kubernetes does not work.
func essentialPorts(c *cluster.Model, hosts []inventory.Host) map[string][]dataplane.Pod {
	servers := map[int]string{components.KubeletPort: "the kubelet", components.APIServerPort: "the API server", components.EtcdPeerPort: "etcd"}
	out, among := map[string][]dataplane.Pod{}, sets.New(inventory.Inventory{Hosts: hosts}.Names()...)
	for _, l := range links(c) {
		if servers[l.port] != "" && among.Has(l.to.Name) {
			out[l.from.Name] = append(out[l.from.Name], dataplane.Pod{Name: servers[l.port], Host: l.to.Name, Address: l.address()})
		}
	}
	return out
}

// ports opens each link of the host. Connections that were open before the change prove nothing about a firewall.
func (t *hostTest) ports(ctx context.Context, excused []string) results {
	tests := map[string][]question{}
	for _, l := range links(t.Cluster) {
		if l.from.Name != t.Host.Name && l.to.Name != t.Host.Name || t.away(*l.from) || t.away(*l.to) {
			continue
		}
		name := fmt.Sprintf("%s cannot reach TCP port %d on %s (%s)", l.from.Name, l.port, l.to.Name, l.purpose)
		tests[name] = fromHosts(t.Env, []inventory.Host{*l.from}, func(ctx context.Context, h host.Host) error { return t.open(ctx, h, l) })
	}
	return ask(ctx, excused, tests)
}

// listensScript succeeds if a socket of the host listens on the TCP port $0, which has four hexadecimal digits.
const listensScript = `cat /proc/net/tcp /proc/net/tcp6 2>/dev/null | grep -q ":$0 0*:0000 0A "`

// open accepts a refused connection to a port that moves with a pod, if that pod does not run on the host.
func (t *hostTest) open(ctx context.Context, from host.Host, l link) error {
	err := dataplane.Connect(ctx, from, l.address())
	if !dataplane.Refused(err) || !slices.Contains(network.ForeignOf(t.Cluster.Spec.Spec.Network).Movable, l.port) {
		return err
	}
	server, failed := t.Hosts.Get(l.to.Name)
	if failed == nil {
		_, failed = server.Run(ctx, host.Cmd{Args: []string{"sh", "-c", listensScript, fmt.Sprintf("%04X", l.port)}})
	}
	if errors.As(failed, new(*host.ExitError)) {
		return nil
	}
	return err
}
