package preflight

import (
	"net/netip"
	"strings"

	"clusterctl/provision/remedy"
)

// unreachableServers warns about name servers that the host can use and its pods cannot. An IPv4 link-local server, as
// clouds have, is reachable through the host's masquerading.
func unreachableServers(m machine, file string, servers []string) []Finding {
	var reasons []string
	for _, server := range servers[:min(len(servers), maxNameservers)] {
		a, err := netip.ParseAddr(server)
		switch a = a.Unmap(); {
		case err != nil:
		case a.Is6() && a.IsLinkLocalUnicast():
			reasons = append(reasons, server+" is link-local")
		case a.Is6() && !m.spec().Network.HasIPv6():
			reasons = append(reasons, server+" is IPv6, and pods have only IPv4")
		case a.Is4() && !m.spec().Network.HasIPv4():
			reasons = append(reasons, server+" is IPv4, and pods have only IPv6")
		}
	}
	if len(reasons) == 0 {
		return nil
	}
	return warning(remedy.Do("set spec.network.upstreamDNS to name servers that pods can reach"), "%s lists name servers that pods cannot reach: %s", file, strings.Join(reasons, "; "))
}
