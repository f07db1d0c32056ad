package flannel

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/provision/inventory"
)

// Drift says how a host's pod network differs from the Node objects. An empty reason means no difference.
type Drift struct {
	Daemon string // why flanneld must restart
	Bridge string // why repair_bridge must run
}

// lease is what a Node object says about the pod network (flannel, pkg/subnet/kube, AcquireLease).
type lease struct {
	subnet      netip.Prefix
	tunnel      Tunnel
	published   bool // flanneld's annotations are complete
	overridden  bool // the operator has chosen the tunnel address by an annotation
	unavailable bool
}

const annotationPrefix = "flannel.alpha.coreos.com/"

// leaseOf returns a Node's lease in the family of an address.
func leaseOf(n corev1.Node, family netip.Addr) lease {
	annotation := func(name string) string { return n.Annotations[annotationPrefix+name] }
	var l lease
	for _, text := range slices.Concat(n.Spec.PodCIDRs, []string{n.Spec.PodCIDR}) { // empty until they are assigned
		if p, err := netip.ParsePrefix(text); err == nil && p.Addr().Is6() == family.Is6() {
			l.subnet = p
		}
	}
	data, address := "backend-data", "public-ip"
	if family.Is6() {
		data, address = "backend-v6-data", "public-ipv6"
	}
	var backend struct{ VtepMAC string }
	dataErr := json.Unmarshal([]byte(annotation(data)), &backend)
	remote, addressErr := netip.ParseAddr(annotation(address))
	l.tunnel = Tunnel{backend.VtepMAC, remote}
	l.published = l.subnet.IsValid() && dataErr == nil && addressErr == nil && annotation("kube-subnet-manager") == "true" && annotation("backend-type") == "vxlan"
	l.overridden = annotation(address+"-overwrite") != "" || annotation("node-"+address) != ""
	l.unavailable = slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeNetworkUnavailable && c.Status == corev1.ConditionTrue
	})
	return l
}

// Compare returns the drift of each host that has some. A host without a state is unknown and has none.
func Compare(hosts []inventory.Host, states map[string]*State, nodes []corev1.Node) map[string]Drift {
	leases := make(map[string]map[bool]lease, len(nodes)) // by node, and by whether the family is IPv6
	for _, n := range nodes {
		leases[n.Name] = map[bool]lease{false: leaseOf(n, netip.IPv4Unspecified()), true: leaseOf(n, netip.IPv6Unspecified())}
	}
	out := map[string]Drift{}
	for _, h := range hosts {
		s := states[h.Name]
		if s == nil {
			continue
		}
		var d Drift
		for _, address := range h.Addresses() {
			own, l := familyState{s, s.overlay(address)}, leases[h.Name][address.Is6()]
			d.Daemon, d.Bridge = cmp.Or(d.Daemon, own.ownDrift(address, l)), cmp.Or(d.Bridge, own.bridgeDrift(l.subnet))
			for _, peer := range hosts {
				if d.Daemon != "" || peer.Name == h.Name {
					continue
				}
				var theirs *Overlay
				if state := states[peer.Name]; state != nil {
					theirs = state.overlay(address)
				}
				d.Daemon = own.peerDrift(peer.Name, leases[peer.Name][address.Is6()], theirs)
			}
		}
		if d != (Drift{}) {
			out[h.Name] = d
		}
	}
	return out
}

// HoldsLease reports whether the host has the subnet file and the VXLAN device for each pod CIDR of its Node.
// repair_bridge needs both.
func (s *State) HoldsLease(h inventory.Host, n corev1.Node) bool {
	return !slices.ContainsFunc(h.Addresses(), func(a netip.Addr) bool {
		o := s.overlay(a)
		return o.MAC == "" || !o.Subnet.IsValid() || o.Subnet != leaseOf(n, a).subnet
	})
}

// familyState is a host's State in one IP family.
type familyState struct {
	*State
	*Overlay
}

func (s familyState) ownDrift(address netip.Addr, l lease) string {
	switch {
	case !l.published:
		return "the Node has no flannel annotations"
	case !l.overridden && l.tunnel.Address != address:
		return fmt.Sprintf("the Node advertises tunnel address %s instead of %s", l.tunnel.Address, address)
	case l.unavailable:
		return "the Node has the NetworkUnavailable condition"
	case s.Subnet != l.subnet:
		return fmt.Sprintf("flannel's subnet file does not have the Node's pod CIDR %s", l.subnet)
	case s.MAC == "":
		return "the VXLAN device is missing"
	case s.MAC != l.tunnel.MAC:
		return fmt.Sprintf("the Node advertises MAC address %s, but the host's VXLAN device has %s", l.tunnel.MAC, s.MAC)
	case !s.Partial && !slices.ContainsFunc(s.Addresses, func(p netip.Prefix) bool { return p.Addr() == l.subnet.Addr() }):
		return "the VXLAN device is down or has lost its address"
	}
	return ""
}

func (s familyState) peerDrift(name string, l lease, peer *Overlay) string {
	switch {
	case s.Partial:
	case l.published && s.Tunnels[l.subnet] != l.tunnel:
		return fmt.Sprintf("the route or tunnel to %s is missing or out of date", name)
	case !l.subnet.IsValid() && peer != nil && peer.MAC != "" && s.Tunnels[peer.Subnet].MAC == peer.MAC:
		// flanneld has not seen the deletion yet. If the Node returns first, flanneld ignores its new pod CIDR, because it
		// compares only annotations (flannel, pkg/subnet/kube, handleUpdateLeaseEvent).
		return fmt.Sprintf("the tunnel to %s still exists although that Node was deleted", name)
	}
	return ""
}

func (s familyState) bridgeDrift(subnet netip.Prefix) string {
	_, routedAway := s.Tunnels[subnet]
	switch {
	case !subnet.IsValid() && (len(s.Bridge) > 0 || len(s.Tunnels) > 0):
		return "stale routes or addresses from the Node's previous pod CIDR"
	case len(s.Bridge) > 0 && !slices.ContainsFunc(s.Bridge, func(p netip.Prefix) bool { return p.Masked() == subnet }):
		return fmt.Sprintf("cni0 has address %s, but the Node's pod CIDR is %s", s.Bridge[0], subnet)
	case routedAway:
		return fmt.Sprintf("a stale route sends traffic for the Node's pod CIDR %s to another host", subnet)
	case s.Detached > 0:
		return "pods are not attached to cni0"
	case s.Unmapped:
		return "some pods have lost their hostPort forwarding rules"
	case s.Attached > 0 && (s.BridgeDown || !s.Partial && len(s.Bridge) == 0):
		return "cni0 is down or has lost its address"
	}
	return ""
}
