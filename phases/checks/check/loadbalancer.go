package check

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"

	"clusterctl/components/resource"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

func setsLoadBalancer(in Input) bool { return in.Cluster.Spec.Spec.Addons.LoadBalancer != nil }

// loadBalancer refuses a second MetalLB, and pools with addresses that the hosts' networks need.
func loadBalancer(ctx context.Context, in Input) ([]finding.Finding, error) {
	s := in.Cluster.Spec
	var out []finding.Finding
	if in.Cluster.Facts[resource.Key{Kind: resource.KindManifest, Name: "CustomResourceDefinition.apiextensions.k8s.io//ipaddresspools.metallb.io"}].Foreign {
		out = append(out, finding.Refusal(s.Path, "spec.addons.loadBalancer: another tool has installed MetalLB", remedy.Do("uninstall MetalLB and its CRDs, or remove spec.addons.loadBalancer")))
	}
	reserved, subnets := hostAddresses(in)
	routers, err := gateways(ctx, in)
	for _, ip := range routers {
		reserved[ip] = "a gateway of the hosts"
	}
	addresses := slices.SortedFunc(maps.Keys(reserved), netip.Addr.Compare)
	allSeen := len(in.Observed.Reports) >= len(in.Cluster.Inventory.Hosts)
	for i, pool := range s.Spec.Addons.LoadBalancerPools() {
		entry := fmt.Sprintf("spec.addons.loadBalancer.addresses[%d]: %s", i, s.Spec.Addons.LoadBalancer.Addresses[i])
		onLink := slices.ContainsFunc(subnets, func(p netip.Prefix) bool { return p.Contains(pool.First) && p.Contains(pool.Last) })
		if j := slices.IndexFunc(addresses, pool.Assigns); j >= 0 {
			out = append(out, finding.Refusal(s.Path, fmt.Sprintf("%s contains %s, which is %s", entry, addresses[j], reserved[addresses[j]]), nil))
		} else if allSeen && !onLink {
			out = append(out, finding.Finding{Check: "load-balancer", Severity: finding.SeverityWarning,
				Message: entry + " is outside the hosts' subnets, so clients need a route to it"})
		}
	}
	return out, err
}

// hostAddresses returns the addresses that the hosts and their subnets reserve, each with its purpose, and the subnets.
func hostAddresses(in Input) (reserved map[netip.Addr]string, subnets []netip.Prefix) {
	reserved = map[netip.Addr]string{}
	for _, h := range in.Cluster.Known().Hosts {
		for _, a := range h.Addresses() {
			reserved[a] = "an address of " + h.Name
		}
		for _, n := range in.Observed.Reports[h.Name].Nets {
			if n.Interface == "kube-ipvs0" { // It has the addresses of all Services.
				continue
			}
			subnet := n.Prefix.Masked()
			reserved[n.Prefix.Addr()], subnets = "an address of "+h.Name, append(subnets, subnet)
			if all := spec.PoolOf(subnet); all.First.Is4() && subnet.Bits() < 31 {
				reserved[all.First], reserved[all.Last] = "the network address of "+subnet.String(), "the broadcast address of "+subnet.String()
			}
		}
	}
	return reserved, subnets
}

var nextHop = regexp.MustCompile(`\bvia (\S+)`)

// gateways returns the next hops in the routing table of one observed node per subnet.
func gateways(ctx context.Context, in Input) ([]netip.Addr, error) {
	var families []string
	if in.Cluster.Spec.Spec.Network.HasIPv4() {
		families = append(families, "-4")
	}
	if in.Cluster.Spec.Spec.Network.HasIPv6() {
		families = append(families, "-6")
	}
	var out []netip.Addr
	queried := map[netip.Prefix]bool{}
	for _, h := range in.Cluster.Inventory.Nodes() {
		device, seen := clusterInterface(in, h)
		if !seen || queried[device.Prefix.Masked()] {
			continue
		}
		queried[device.Prefix.Masked()] = true
		handle, err := in.Hosts.Get(h.Name)
		if err != nil {
			return nil, err
		}
		routes, err := handle.Run(ctx, host.Cmd{Args: append([]string{"sh", "-c", `for family; do PATH=$PATH:/usr/sbin:/sbin ip "$family" route show || exit; done`, "routes"}, families...)})
		if err != nil {
			return nil, err
		}
		for _, match := range nextHop.FindAllSubmatch(routes.Stdout, -1) {
			if ip, err := netip.ParseAddr(string(match[1])); err == nil {
				out = append(out, ip)
			}
		}
	}
	return out, nil
}
