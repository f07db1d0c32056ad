package spec

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// LoadBalancerAddon configures MetalLB in layer-2 mode.
type LoadBalancerAddon struct {
	// Unused addresses on the nodes' network. Each entry is a range such as 192.0.2.200-192.0.2.220, a CIDR or a single address.
	Addresses []string `json:"addresses"`
}

// AddressPool is an inclusive range of IP addresses.
type AddressPool struct{ First, Last netip.Addr }

// PoolOf returns all addresses of a valid prefix.
func PoolOf(p netip.Prefix) AddressPool {
	bytes := p.Addr().AsSlice()
	for bit := p.Bits(); bit < p.Addr().BitLen(); bit++ {
		bytes[bit/8] |= 0x80 >> (bit % 8)
	}
	last, _ := netip.AddrFromSlice(bytes)
	return AddressPool{p.Masked().Addr(), last}
}

// String returns the pool in MetalLB's notation.
func (p AddressPool) String() string { return p.First.String() + "-" + p.Last.String() }

// Contains reports whether an address is in the pool.
func (p AddressPool) Contains(a netip.Addr) bool { return p.overlaps(AddressPool{a, a}) }

// Assigns reports whether a Service can get an address. IPv4 addresses that end in .0 or .255 are skipped.
func (p AddressPool) Assigns(a netip.Addr) bool {
	return p.Contains(a) && (!a.Is4() || a.As4()[3] != 0 && a.As4()[3] != 255)
}

func (p AddressPool) overlaps(o AddressPool) bool {
	return p.First.Compare(o.Last) <= 0 && o.First.Compare(p.Last) <= 0
}

func parsePool(text string) (p AddressPool, err error) {
	first, last, isRange := strings.Cut(text, "-")
	if !isRange {
		last = first
	}
	p.First, _ = netip.ParseAddr(strings.TrimSpace(first))
	p.Last, _ = netip.ParseAddr(strings.TrimSpace(last))
	if prefix, err := netip.ParsePrefix(text); err == nil {
		if p = PoolOf(prefix); prefix != prefix.Masked() {
			return p, remedy.With(fmt.Errorf("%s is ambiguous", text), remedy.Do("write %s for one address, or %s for the whole range %s", prefix.Addr(), prefix.Masked(), p))
		}
	}
	usable := func(a netip.Addr) bool { return a.IsGlobalUnicast() && checkAddress(a) == nil }
	switch {
	case !usable(p.First) || !usable(p.Last) || p.First.Is4() != p.Last.Is4():
		return p, fmt.Errorf("must be a unicast address, a CIDR or a range such as 192.0.2.200-192.0.2.220, got %q", text)
	case p.Last.Less(p.First):
		return p, fmt.Errorf("the range %s ends before it starts", text)
	case !p.Assigns(p.First) && !p.Assigns(p.First.Next()) && !p.Assigns(p.First.Next().Next()):
		return p, fmt.Errorf("cannot use %s: addresses that end in .0 or .255 are never assigned to Services", text)
	}
	return p, nil
}

// LoadBalancerPools returns one pool for each entry of addons.loadBalancer.addresses.
func (a Addons) LoadBalancerPools() []AddressPool {
	if a.LoadBalancer == nil {
		return nil
	}
	pools := make([]AddressPool, len(a.LoadBalancer.Addresses))
	for i, text := range a.LoadBalancer.Addresses {
		pools[i], _ = parsePool(text) // checked when the spec was read
	}
	return pools
}

func (v *validator) checkLoadBalancerAddon() {
	path, s := at("addons", "loadBalancer"), v.c.Spec
	switch {
	case s.Addons.LoadBalancer == nil:
		return
	case s.Provider.AWS != nil || s.Provider.GCP != nil:
		v.add(path, "requires a layer-2 network, which AWS and GCP do not provide", remedy.Do("remove this field to use the provider's load balancer"))
		return
	case len(s.Addons.LoadBalancer.Addresses) == 0:
		v.add(path.Child("addresses"), "must list at least one address", nil)
	}
	const strictARP = "ipvs-strict-arp"
	if strict, err := strconv.ParseBool(s.Kubernetes.KubeProxyArgs[strictARP]); err == nil && !strict && s.Network.KubeProxy == "ipvs" {
		v.add(at("kubernetes", "kubeProxyArgs").Key(strictARP), "must be true when spec.addons.loadBalancer is set", nil)
	}
	v.checkAddressPools(path.Child("addresses"), s.Addons.LoadBalancer.Addresses)
}

func (v *validator) checkAddressPools(list *field.Path, entries []string) {
	taken := v.reservations()
	for i, text := range entries {
		path := list.Index(i)
		pool, err := parsePool(text)
		if advised, ok := errors.AsType[*remedy.Error](err); ok {
			v.add(path, advised.Err.Error(), advised.Remedy)
			continue
		}
		if err != nil {
			v.add(path, err.Error(), nil)
			continue
		}
		if !v.c.Spec.Network.IsDualStack() && pool.First.Is6() != v.c.IsIPv6() {
			v.add(path, "must have the same IP family as spec.network.serviceCIDR", nil)
		}
		for _, r := range taken {
			if pool.overlaps(r.AddressPool) {
				v.add(path, fmt.Sprintf("%s overlaps %s", text, v.user(r.path)), nil)
			}
		}
		taken = append(taken, reservation{pool, path})
	}
}

// reservation is the addresses that a field uses.
type reservation struct {
	AddressPool
	path *field.Path
}

// reservations adds the API's addresses to the occupied ones. An unset address overlaps nothing.
func (v *validator) reservations() []reservation {
	virtualIP := v.c.VirtualIP()
	out := []reservation{{AddressPool{virtualIP, virtualIP}, at("controlPlane", "virtualIP")}}
	host, _, _ := v.c.ControlPlaneEndpoint()
	if ip, err := netip.ParseAddr(host); err == nil && ip != virtualIP {
		out = append(out, reservation{AddressPool{ip, ip}, at("controlPlane", "endpoint")})
	}
	for _, r := range v.occupied() {
		if r.IsValid() {
			out = append(out, reservation{PoolOf(r.Prefix), r.path})
		}
	}
	return out
}
