package linux

import (
	"fmt"
	"html"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// ManagesFirewalld reports whether up configures firewalld on the hosts that run it. An older cluster already has its
// operator's rules, which may be stricter, so it must opt in.
func ManagesFirewalld(s spec.HostSettings, f release.Format) bool {
	return s.Firewalld == "manage" || s.Firewalld == "" && !f.Lacks(release.Firewalld)
}

// Firewalld returns the host's firewalld configuration, or nothing if the cluster does not manage it.
//
// The ports are opened by a policy (firewalld.policies(5)), which adds to the host's zones. A zone for the other hosts
// would replace the rules that apply to them, including those for SSH.
func Firewalld(n components.Node) []resource.Resource {
	if !n.Facts.Firewalld || !ManagesFirewalld(n.Spec.Spec.Host, n.Format) {
		return nil
	}
	ports, zones := portElements(clientPorts(n)), n.Facts.FirewalldZones
	zone, policy, etcd := append(podSources(n), ports...), inputPolicy(n), portElements([]port{etcdPorts()})[0]
	for _, address := range etcdClients(n) {
		policy = append(policy, ruleFrom(address)+etcd+"<accept/></rule>")
	}
	if RestrictsEtcd(n) {
		zone = append(zone, "<rule>"+etcd+"<reject/></rule>")
	}
	return firewallRules{
		peers: peers(n), service: append(portElements(peerPorts(n)), ports...), policy: policy,
		zone: zone, // A zone's ports precede the deny policy. Its target does not.
		deny: denyPolicy(zones, ports), allow: allowPolicy(zones, ports),
	}.resources(n.Host.Name)
}

// firewallRules holds the XML elements of each file.
type firewallRules struct{ peers, service, policy, zone, deny, allow []string }

func (r firewallRules) resources(host string) []resource.Resource {
	file := func(name, root, attributes string, elements []string) resource.Resource {
		lines := append([]string{"<" + root + attributes + ">", "<description>Written by clusterctl.</description>"}, elements...)
		return components.Public(host, "/etc/firewalld/"+name+".xml", []byte(strings.Join(lines, "\n  ")+"\n</"+root+">\n"))
	}
	return reloaded(host, "firewalld",
		file("ipsets/clusterctl", "ipset", ` type="hash:ip"`, r.peers),
		file("services/clusterctl", "service", "", r.service),
		file("zones/clusterctl", "zone", ` target="ACCEPT"`, r.zone),
		// The policies come last, because they refer to the others. They cannot share a name with a zone.
		file("policies/clusterctl-deny", "policy", ` target="CONTINUE" priority="32000"`, r.deny),
		file("policies/clusterctl-allow", "policy", ` target="CONTINUE" priority="32001"`, r.allow),
		file("policies/clusterctl-input", "policy", ` target="CONTINUE"`, r.policy),
	)
}

// peers lists the cluster's hosts, including those that this run has yet to drain and remove.
func peers(n components.Node) []string {
	var out []string
	for _, h := range slices.Concat(n.Inventory.Hosts, n.Leaving) {
		if h.Address.IsValid() {
			out = append(out, "<entry>"+h.Address.WithZone("").String()+"</entry>")
		}
	}
	if n.Host.Address.Is6() {
		out = append(out, `<option name="family" value="inet6"/>`)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// inputPolicy admits the peers to the service. It has the default priority, so it precedes the zones.
func inputPolicy(n components.Node) []string {
	family := "ipv4"
	if n.Host.Address.Is6() {
		family = "ipv6"
	}
	const accept = `<service name="clusterctl"/><accept/></rule>`
	var secondary []string // The ipset can hold only one family.
	for _, h := range slices.Concat(n.Inventory.Hosts, n.Leaving) {
		if h.Secondary.IsValid() {
			secondary = append(secondary, ruleFrom(h.Secondary.String())+accept)
		}
	}
	slices.Sort(secondary)
	return append([]string{ingress("ANY"), toHost, `<rule family="` + family + `"><source ipset="clusterctl"/>` + accept}, slices.Compact(secondary)...)
}

// podSources lists each pod range as its two halves. firewalld rejects a source that two zones name, and many hosts
// already have the whole range in the zone "trusted".
func podSources(n components.Node) []string {
	var out []string
	for _, pods := range n.Spec.Spec.Network.PodCIDRs() {
		if pods.IsSingleIP() || n.Host.Role == inventory.Etcd {
			continue
		}
		lower := pods.Masked().Addr()
		bytes := lower.AsSlice()
		bytes[pods.Bits()/8] |= 0x80 >> (pods.Bits() % 8)
		upper, _ := netip.AddrFromSlice(bytes)
		const source = `<source address="%s/%d"/>`
		out = append(out, fmt.Sprintf(source, lower, pods.Bits()+1), fmt.Sprintf(source, upper, pods.Bits()+1))
	}
	return out
}

func portElements(ports []port) []string {
	var out []string
	for _, p := range ports {
		out = append(out, `<port protocol="`+p.protocol+`" port="`+html.EscapeString(p.numbers)+`"/>`)
	}
	return out
}
