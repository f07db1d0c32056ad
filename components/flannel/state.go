package flannel

import (
	_ "embed"
	"net/netip"
	"slices"
	"strings"
)

// StateScript defines the shell functions flannel_state and repair_bridge.
//
//go:embed state.sh
var StateScript string

// State is the pod network as configured on one host. flanneld and the bridge plugin write it once and do not reconcile it.
type State struct {
	IPv4, IPv6 Overlay
	// Partial is set if a query failed: a missing address or tunnel then proves nothing.
	Partial bool

	BridgeDown         bool
	Attached, Detached int  // pods whose veth is, or is not, a port of the bridge
	Unmapped           bool // a pod has lost the rules for its host ports
}

// Overlay is the part of a State that belongs to one IP family. Each family has its own VXLAN device.
type Overlay struct {
	Subnet netip.Prefix // from the subnet file; invalid if the file is missing
	MAC    string       // of the VXLAN device; empty if the device is missing
	// Addresses of the VXLAN device; none if the device is down.
	Addresses []netip.Prefix
	// Tunnels has an entry for each subnet that is routed to the VXLAN device.
	Tunnels map[netip.Prefix]Tunnel
	Bridge  []netip.Prefix // addresses of cni0
}

// overlay returns the part for the family of an address.
func (s *State) overlay(a netip.Addr) *Overlay {
	if a.Is6() {
		return &s.IPv6
	}
	return &s.IPv4
}

// Tunnel is the remote end of a VXLAN tunnel.
type Tunnel struct {
	MAC     string
	Address netip.Addr
}

// ParseState reads the output of flannel_state. It returns nil if there is none.
func ParseState(lines []string) *State {
	if len(lines) == 0 {
		return nil
	}
	s := &State{IPv4: Overlay{Tunnels: map[netip.Prefix]Tunnel{}}, IPv6: Overlay{Tunnels: map[netip.Prefix]Tunnel{}}}
	macs, remotes := map[string]string{}, map[string]netip.Addr{}
	section := ""
	for _, line := range lines {
		f := strings.Fields(line)
		switch {
		case len(f) == 0:
		case strings.HasPrefix(line, "["):
			section = strings.Trim(line, "[]")
		case line == "unknown":
			s.Partial = true
		case section == "neighbor":
			macs[f[0]] = after(f, "lladdr")
		case section == "fdb":
			remotes[f[0]], _ = netip.ParseAddr(after(f, "dst")) // an invalid address matches no node
		default:
			s.read(section, f)
		}
	}
	for _, tunnels := range []map[netip.Prefix]Tunnel{s.IPv4.Tunnels, s.IPv6.Tunnels} {
		for subnet := range tunnels {
			mac := macs[subnet.Addr().String()]
			tunnels[subnet] = Tunnel{mac, remotes[mac]}
		}
	}
	return s
}

func (s *State) read(section string, f []string) {
	switch section {
	case "subnet":
		if _, text, ok := strings.Cut(f[0], "_SUBNET="); ok {
			if gateway, err := netip.ParsePrefix(text); err == nil { // a damaged file counts as a missing one
				s.overlay(gateway.Addr()).Subnet = gateway.Masked()
			}
		}
	case "mac":
		s.IPv4.MAC = f[0]
	case "mac6":
		s.IPv6.MAC = f[0]
	case "address":
		if p, ok := addressIn(f); ok {
			o := s.overlay(p.Addr())
			o.Addresses = append(o.Addresses, p)
		}
	case "bridge":
		if p, ok := addressIn(f); ok {
			o := s.overlay(p.Addr())
			o.Bridge = append(o.Bridge, p)
		}
	case "unmapped":
		s.Unmapped = true
	case "down":
		s.BridgeDown = true
	case "route":
		if subnet, err := netip.ParsePrefix(f[0]); err == nil && after(f, "via") == subnet.Addr().String() {
			s.overlay(subnet.Addr()).Tunnels[subnet] = Tunnel{}
		}
	case "pod":
		if f[0] == "attached" {
			s.Attached++
		} else {
			s.Detached++
		}
	}
}

// addressIn returns the address in the fields of a line of ip -o addr.
func addressIn(f []string) (netip.Prefix, bool) {
	p, err := netip.ParsePrefix(after(f, "inet") + after(f, "inet6"))
	return p, err == nil
}

// after returns the field that follows keyword, if any.
func after(f []string, keyword string) string {
	if i := slices.Index(f, keyword); i >= 0 && i+1 < len(f) {
		return f[i+1]
	}
	return ""
}
