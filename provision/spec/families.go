package spec

import (
	"net/netip"
	"slices"
	"strings"
)

// ParseCIDRs returns the valid ranges of a comma-separated list, in their order.
func ParseCIDRs(list string) []netip.Prefix {
	var out []netip.Prefix
	for text := range strings.SplitSeq(list, ",") {
		if p, err := netip.ParsePrefix(text); err == nil {
			out = append(out, p)
		}
	}
	return out
}

// PodCIDRs returns the pod ranges: one, or two in a dual-stack cluster. The primary family comes first.
func (n Network) PodCIDRs() []netip.Prefix { return ParseCIDRs(n.PodCIDR) }

// ServiceCIDRs returns the Service ranges, in the same family order as PodCIDRs.
func (n Network) ServiceCIDRs() []netip.Prefix { return ParseCIDRs(n.ServiceCIDR) }

// HasIPv4 reports whether pods get an IPv4 address.
func (n Network) HasIPv4() bool { return !n.HasIPv6() || n.IsDualStack() }

// HasIPv6 reports whether pods get an IPv6 address.
func (n Network) HasIPv6() bool {
	return slices.ContainsFunc(slices.Concat(n.PodCIDRs(), n.ServiceCIDRs()), func(p netip.Prefix) bool { return p.Addr().Is6() })
}

// IsDualStack reports whether pods get an address of each family.
func (n Network) IsDualStack() bool { return len(n.PodCIDRs()) > 1 }

// NodeMaskOf returns the prefix length of each node's part of a pod range.
func (n Network) NodeMaskOf(pods netip.Prefix) int {
	if n.IsDualStack() && pods.Addr().Is6() {
		return n.NodeMaskIPv6
	}
	return n.NodeMask
}
