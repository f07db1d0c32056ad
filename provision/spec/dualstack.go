package spec

import (
	"fmt"
	"hash/fnv"
	"net/netip"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// Family returns "IPv4" or "IPv6".
func Family(a netip.Addr) string {
	if a.Is6() {
		return "IPv6"
	}
	return "IPv4"
}

// SecondaryAddress returns the host's address in the second family of a dual-stack cluster. It is invalid if the spec has none.
func (h Host) SecondaryAddress() netip.Addr {
	_, text, _ := strings.Cut(h.PrivateAddress, ",")
	a, _ := netip.ParseAddr(text)
	return a
}

// normalList normalizes each item of a comma-separated list and removes the spaces around it.
func normalList(list string, normal func(string) string) string {
	items := strings.Split(list, ",")
	for i, item := range items {
		if len(items) > 1 {
			item = strings.TrimSpace(item)
		}
		items[i] = normal(item)
	}
	return strings.Join(items, ",")
}

// localSubnets adds a default subnet for each pod family that the local provider's subnet leaves out. A value that
// contradicts podCIDR is returned unchanged, and validation reports it.
func (c *Cluster) localSubnets() string {
	n, given := c.Spec.Network, c.Spec.Provider.Local.Subnet
	ipv4, ipv6 := defaultSubnet(c.Metadata.Name, n.PodCIDR, n.ServiceCIDR), defaultIPv6Subnet(c.Metadata.Name)
	subnet, err := netip.ParsePrefix(given)
	switch {
	case given == "":
	case err != nil || !n.IsDualStack():
		return given
	case subnet.Addr().Is4():
		ipv4 = given
	default:
		ipv6 = given
	}
	pods := n.PodCIDRs()
	subnets := []string{ipv4, ipv6}
	if len(pods) > 0 && pods[0].Addr().Is6() {
		subnets = []string{ipv6, ipv4}
	}
	if n.IsDualStack() {
		return strings.Join(subnets, ",")
	}
	return subnets[0]
}

// defaultIPv6Subnet derives a /64 in fd89::/32 from the cluster's name.
func defaultIPv6Subnet(name string) string {
	h := fnv.New32a()
	_, _ = h.Write([]byte(name)) // a hash never fails
	address := [16]byte{0xfd, 0x89}
	copy(address[4:], h.Sum(nil))
	return netip.PrefixFrom(netip.AddrFrom16(address), 64).String()
}

// checkRanges checks a field that takes one range, or one of each family. It returns nothing if the list is invalid.
func (v *validator) checkRanges(path *field.Path, list string) []netip.Prefix {
	items := strings.Split(list, ",")
	if len(items) > 2 {
		v.add(path, fmt.Sprintf("must be one CIDR, or one IPv4 and one IPv6 CIDR, got %d items", len(items)), nil)
		return nil
	}
	var out []netip.Prefix
	for _, text := range items {
		p, ok := v.checkRange(path, text)
		if !ok {
			return nil
		}
		out = append(out, p)
	}
	if len(out) == 2 && out[0].Addr().Is4() == out[1].Addr().Is4() {
		v.add(path, fmt.Sprintf("has two %s ranges, but dual stack needs one IPv4 and one IPv6 range", Family(out[0].Addr())), nil)
		return nil
	}
	return out
}

// isPair reports whether a list has exactly one range of each family.
func isPair(list string) bool {
	r := ParseCIDRs(list)
	return strings.Count(list, ",") == 1 && len(r) == 2 && r[0].Addr().Is4() != r[1].Addr().Is4()
}

// checkDualStack compares the families of all ranges and hosts with those of a dual-stack podCIDR.
func (v *validator) checkDualStack() {
	s := v.c.Spec
	if s.Provider.AWS != nil || s.Provider.GCP != nil || s.Provider.VSphere != nil {
		v.add(at("network", "podCIDR"), "dual stack is supported only with the ssh and local providers", remedy.Do("keep only the IPv4 range in podCIDR and serviceCIDR"))
		return
	}
	primary := s.Network.PodCIDRs()[0].Addr()
	path := at("network", "serviceCIDR")
	if _, err := netip.ParsePrefix(s.Network.ServiceCIDR); err == nil {
		v.add(path, fmt.Sprintf("must have an IPv4 and an IPv6 range, because %s has both", v.where(at("network", "podCIDR"))),
			remedy.Do("write two ranges, such as 10.96.0.0/16,fd00:10:96::/112"))
	}
	v.checkRangeOrder(path, s.Network.ServiceCIDR, primary)
	if s.Provider.Local != nil {
		v.checkRangeOrder(at("provider", "local", "subnet"), s.Provider.Local.Subnet, primary)
	}
	for h, path := range v.c.hosts() {
		v.checkHostFamilies(h, path, primary)
	}
}

func (v *validator) checkRangeOrder(path *field.Path, list string, primary netip.Addr) {
	if isPair(list) && ParseCIDRs(list)[0].Addr().Is4() != primary.Is4() {
		v.addFamilyOrder(path, list, primary)
	}
}

func (v *validator) addFamilyOrder(path *field.Path, list string, primary netip.Addr) {
	first, second, _ := strings.Cut(list, ",")
	v.add(path, fmt.Sprintf("must list %s first, as %s does", Family(primary), v.where(at("network", "podCIDR"))), remedy.Do("write %s,%s", second, first))
}

// checkHostFamilies requires an address of each family for a node. The provider resolves both for a host that has only a
// name. A dedicated etcd host needs only the primary family.
func (v *validator) checkHostFamilies(h *Host, path *field.Path, primary netip.Addr) {
	first, second, private := h.ClusterAddress(), h.SecondaryAddress(), path.Child("privateAddress")
	isEtcd := strings.HasPrefix(path.String(), at("etcd").String()+".")
	switch {
	case !first.IsValid():
	case strings.Contains(h.PrivateAddress, ","):
		if second.IsValid() && first.Is4() != second.Is4() && first.Is4() != primary.Is4() {
			v.addFamilyOrder(private, h.PrivateAddress, primary)
		}
	case !isEtcd:
		v.add(clusterAddressPath(h, path), fmt.Sprintf("host %s has only an %s address, but a dual-stack node needs one of each family", h.Name, Family(first)),
			remedy.Do("set the host's privateAddress to both addresses, separated by a comma, with %s first", Family(primary)))
	case first.Is4() != primary.Is4():
		v.add(clusterAddressPath(h, path), fmt.Sprintf("must be an %s address, because %s lists %[1]s first", Family(primary), v.where(at("network", "podCIDR"))), nil)
	}
}

// checkSingleStack refuses the fields that apply only if podCIDR has two ranges.
func (v *validator) checkSingleStack() {
	if v.unreadable(at("network", "podCIDR")) {
		return
	}
	s := v.c.Spec
	because := fmt.Sprintf("but %s has only one range", v.where(at("network", "podCIDR")))
	var suggestion = remedy.Do("for dual stack, list a range of each family in podCIDR")
	if isPair(s.Network.ServiceCIDR) {
		v.add(at("network", "serviceCIDR"), "has two ranges, "+because, suggestion)
	}
	if s.Provider.Local != nil && isPair(s.Provider.Local.Subnet) {
		v.add(at("provider", "local", "subnet"), "has two ranges, "+because, suggestion)
	}
	if s.Network.NodeMaskIPv6 != 0 {
		v.add(at("network", "nodeMaskIPv6"), "applies only to dual stack, "+because, remedy.Do("set spec.network.nodeMask instead"))
	}
	for h, path := range v.c.hosts() {
		if h.SecondaryAddress().IsValid() {
			v.add(path.Child("privateAddress"), "has two addresses, "+because, suggestion)
		}
	}
}
