package spec

import (
	"fmt"
	"net/netip"
	"slices"

	"clusterctl/provision/remedy"
)

// maxNameServers is how many name servers the kubelet writes into a pod's resolv.conf.
const maxNameServers = 3

func (v *validator) checkDNSAddress() {
	path, text, ranges := at("addons", "dns", "address"), v.c.Spec.Addons.DNS.Address, v.c.Spec.Network.ServiceCIDRs()
	switch a, err := netip.ParseAddr(text); {
	case text == "" || len(ranges) == 0:
	case err != nil:
		v.add(path, fmt.Sprintf("must be an IP address, got %q", text), nil)
	case !ranges[0].Contains(a) || a == ranges[0].Addr() || a.Is4() && !ranges[0].Contains(a.Next()):
		v.add(path, fmt.Sprintf("%s is not a usable address of the Service range %s", a, ranges[0]), nil)
	case a == v.c.APIServiceAddress():
		v.add(path, fmt.Sprintf("%s is the address of the Service default/kubernetes", a), nil)
	}
}

func (v *validator) checkNameServers() {
	list, dns := at("addons", "dns", "nameServers"), v.c.Spec.Addons.DNS
	for i, text := range dns.NameServers {
		switch a, err := netip.ParseAddr(text); {
		case err != nil || a.Zone() != "":
			v.add(list.Index(i), fmt.Sprintf("must be an IP address without a port, got %q", text), nil)
		case a.IsLoopback() || a.IsUnspecified() || a.IsMulticast():
			v.add(list.Index(i), fmt.Sprintf("pods cannot reach a name server at %s", a), nil)
		case slices.Contains(dns.NameServers[:i], text):
			v.add(list.Index(i), fmt.Sprintf("%s is listed twice", a), nil)
		}
	}
	if n := len(dns.NameServers); n > maxNameServers {
		v.add(list, fmt.Sprintf("has %d servers, but pods use at most %d", n, maxNameServers), nil)
	}
	if len(dns.NameServers) > 0 && dns.Cache == "node" {
		v.add(list, "cannot be used with spec.addons.dns.cache: node", remedy.Do("remove one of them"))
	}
}
