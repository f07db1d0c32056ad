package linux

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"clusterctl/components"
	"clusterctl/components/network"
	"clusterctl/components/resource"
	"clusterctl/provision/inventory"
)

const (
	// TunnelFilterName names the unit that loads the rules at boot, and the reload that applies a change of them.
	TunnelFilterName = "clusterctl-tunnel"
	// TunnelRulesPath is outside /etc/kubernetes, so that SELinux lets nft read it.
	TunnelRulesPath = "/etc/clusterctl-tunnel.nft"

	tunnelUnitName = TunnelFilterName + ".service"
	tunnelUnitPath = components.UnitDir + "/" + tunnelUnitName
)

// The unit follows nftables.service, because its configuration usually flushes all tables.
const tunnelUnit = `# Written by clusterctl.
[Unit]
Description=Filter of the pod network's tunnel port
After=nftables.service
Before=clusterctl-policies.service flanneld.service kubelet.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=nft --file ` + TunnelRulesPath + `
ExecStop=-nft delete table ` + network.TunnelTable + `

[Install]
WantedBy=multi-user.target
`

// tunnelRules names no node, so it stays the same when nodes join or leave. With flannel, clusterctl-policies fills the
// sets, and renews the lease while it can keep them current. Without the lease, the rules block only pods.
//
// Other nodes see a pod's packets with the address of its node, so the chain forward must stop them. nft applies the file
// in one transaction, and flushing a table keeps the elements of its sets.
const tunnelRules = `# Written by clusterctl.
add table %[1]s
flush table %[1]s
table %[1]s {
	set nodes4 { type ipv4_addr; }
	set nodes6 { type ipv6_addr; }
	set lease { type inet_proto; flags timeout; timeout 1m; }
	chain pods {
		iifname "cni0" counter drop%[3]s
	}
	chain senders {
		ip saddr @nodes4 accept
		ip6 saddr @nodes6 accept%[4]s
		meta l4proto @lease counter drop
	}
	chain received {
		jump pods%[5]s
		jump senders
	}
	chain forwarded {
		ct direction reply accept%[6]s
		jump pods
		ip daddr @nodes4 jump senders
		ip6 daddr @nodes6 jump senders
	}
	chain input {
		type filter hook input priority -10; policy accept;
		udp dport { %[2]s } jump received
	}
	chain forward {
		type filter hook forward priority -10; policy accept;
		udp dport { %[2]s } jump forwarded
	}
}
`

// TunnelFilter returns the rules that protect a node's tunnel ports. A change of them needs no restart.
func TunnelFilter(n components.Node) []resource.Resource {
	settings := n.Spec.Spec.Network
	if n.Host.Role == inventory.Etcd || !network.FiltersTunnel(settings, n.Format) {
		return nil
	}
	var ports []string
	for _, port := range network.TunnelPorts(settings) {
		ports = append(ports, strconv.Itoa(port))
	}
	pods := settings.PodCIDRs()
	return tunnelFilter(n.Host.Name, fmt.Appendf(nil, tunnelRules, network.TunnelTable, strings.Join(ports, ", "),
		rulesFor("saddr", pods, "counter drop"), rulesFor("saddr", settings.TunnelPeerRanges(), "accept"),
		rulesFor("daddr", pods, "counter drop"), rulesFor("daddr", pods, "accept")))
}

// rulesFor returns a rule for each range, each on a new line.
func rulesFor(field string, ranges []netip.Prefix, verdict string) string {
	var out strings.Builder
	for _, r := range ranges {
		family := "ip6"
		if r.Addr().Is4() {
			family = "ip"
		}
		fmt.Fprintf(&out, "\n\t\t%s %s %s %s", family, field, r.Masked(), verdict)
	}
	return out.String()
}

func tunnelFilter(host string, rules []byte) []resource.Resource {
	file := components.Public(host, tunnelUnitPath, []byte(tunnelUnit))
	unit := resource.Unit{Host: host, Name: tunnelUnitName, Inputs: []string{file.Digest()}, Tables: []string{network.TunnelTable}}
	return append(reloaded(host, TunnelFilterName, components.Public(host, TunnelRulesPath, rules)), file, unit)
}

// NoTunnelFilter returns the absence of the filter. Stopping the unit deletes the table.
func NoTunnelFilter(host string) []resource.Resource {
	return []resource.Resource{
		resource.NoUnit{Host: host, Name: tunnelUnitName}, resource.NoFile{Host: host, Path: tunnelUnitPath}, resource.NoFile{Host: host, Path: TunnelRulesPath},
	}
}
