package spec

import (
	"fmt"
	"net/netip"
	"strings"

	"clusterctl/provision/remedy"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// VirtualIP returns the API's virtual address, which is invalid if the spec has none.
func (c *Cluster) VirtualIP() netip.Addr {
	ip, _ := netip.ParseAddr(c.Spec.ControlPlane.VirtualIP)
	return ip
}

// IsHostAddress reports whether an IPv4 subnet contains ip as neither its network nor its broadcast address.
func IsHostAddress(subnet netip.Prefix, ip netip.Addr) bool {
	return subnet.Contains(ip.Prev()) && subnet.Contains(ip.Next())
}

func (v *validator) checkVirtualIP() {
	path, ip, provider := at("controlPlane", "virtualIP"), v.c.VirtualIP(), v.c.Spec.Provider
	switch text := v.c.Spec.ControlPlane.VirtualIP; {
	case text == "":
		return
	case provider.AWS != nil || provider.GCP != nil:
		v.add(path, "requires a layer-2 network, which AWS and GCP do not provide", remedy.Do("remove this field to use the provider's load balancer"))
		return
	case !ip.Is4() || !ip.IsGlobalUnicast():
		v.add(path, fmt.Sprintf("must be a unicast IPv4 address without port or prefix length, got %q", text), nil)
		return
	case v.c.IsIPv6() && v.c.Spec.Network.IsDualStack():
		v.add(path, "requires IPv4 as the primary family, but spec.network.serviceCIDR lists IPv6 first", nil)
		return
	case v.c.IsIPv6():
		v.add(path, "is not supported in an IPv6 cluster", nil)
		return
	}
	for _, r := range v.ranges() {
		ofWorkers := strings.HasPrefix(r.path.String(), at("provider", "vsphere", "pools").String())
		if r.forHosts && !ofWorkers && r.Addr().Is4() && !IsHostAddress(r.Prefix, ip) {
			problem := "is outside"
			if r.Contains(ip) {
				problem = "is the network or broadcast address of"
			}
			v.add(path, fmt.Sprintf("%s %s %s", ip, problem, v.nameRange(r)), nil)
		}
	}
	for _, r := range v.occupied() {
		if r.Contains(ip) {
			v.add(path, fmt.Sprintf("%s is already in use by %s", ip, v.user(r.path)), nil)
		}
	}
}

// occupied lists the addresses that the spec assigns to pods, Services, hosts and gateways.
func (v *validator) occupied() []addressRange {
	var out []addressRange
	single := func(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, a.BitLen()) }
	for _, r := range v.ranges() {
		if !r.forHosts {
			out = append(out, r)
		} else if v.c.Spec.Provider.Local != nil {
			out = append(out, addressRange{Prefix: single(r.Addr().Next()), path: at("provider", "local")})
		}
	}
	for _, a := range v.usedAddresses() {
		if a.path.String() != at("controlPlane", "endpoint").String() { // The endpoint may be the virtual IP.
			out = append(out, addressRange{Prefix: single(a.Addr), path: a.path})
		}
	}
	if s := v.c.Spec.Provider.VSphere; s != nil { // An invalid value contains no address.
		add := func(path *field.Path, a VSphereAddresses) {
			hosts, _ := netip.ParsePrefix(a.HostCIDR)
			gateway, _ := netip.ParseAddr(a.Gateway)
			out = append(out, addressRange{Prefix: hosts, path: path.Child("hostCIDR")}, addressRange{Prefix: single(gateway), path: path.Child("gateway")})
		}
		add(at("provider", "vsphere", "addresses"), s.Addresses)
		for i, p := range s.Pools {
			if p.Addresses != nil {
				add(at("provider", "vsphere", "pools").Index(i).Child("addresses"), *p.Addresses)
			}
		}
	}
	return out
}

// user names what uses an occupied address. The gateway of local hosts has no field of its own.
func (v *validator) user(path *field.Path) string {
	if path.String() == at("provider", "local").String() {
		return "the local subnet's gateway"
	}
	return v.where(path)
}
