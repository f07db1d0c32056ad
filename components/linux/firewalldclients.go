package linux

import (
	"html"
	"regexp"
	"slices"
	"strings"

	"clusterctl/components"
)

// firewalld evaluates a zone's own rules, then the policies with a positive priority, then the zone's target. Those policies
// therefore respect the operator's rules, but must leave out the zones whose target denies traffic.
//
// Before version 2, a policy matches a zone by its interfaces and sources, even if a source of another zone decides the
// packet's zone. So closed sources are denied explicitly, and closed interfaces never are: that would lock out the sources
// that the operator trusts on them.

const toHost = `<egress-zone name="HOST"/>`

func ingress(zone string) string { return `<ingress-zone name="` + html.EscapeString(zone) + `"/>` }

// deniedByName reports whether the deny policy refers to a zone, which also covers the sources that are added to it later.
// It refers to no custom zone, because deleting that zone would invalidate the policy.
func deniedByName(z components.FirewalldZone) bool {
	return (z.Name == "drop" || z.Name == "block") && z.Closed() && !z.HasInterfaces()
}

// denyPolicy keeps the sources of the zones "drop" and "block" from the client ports.
func denyPolicy(zones []components.FirewalldZone, ports []string) []string {
	var out []string
	for _, z := range zones {
		if deniedByName(z) && len(ports) > 0 {
			out = append(out, ingress(z.Name))
		}
	}
	out = append(out, toHost)
	for _, p := range ports {
		out = append(out, "<rule>"+p+"<drop/></rule>")
	}
	return out
}

// allowPolicy opens the client ports, except on the interfaces and to the sources of closed zones.
func allowPolicy(zones []components.FirewalldZone, ports []string) []string {
	if len(ports) == 0 {
		return []string{toHost}
	}
	out := []string{ingress("ANY")}
	if slices.ContainsFunc(zones, func(z components.FirewalldZone) bool { return z.Closed() && z.HasInterfaces() }) {
		out = nil
		for _, z := range zones {
			if z.Target == "default" && z.Active() {
				out = append(out, ingress(z.Name))
			}
		}
	}
	out = append(out, toHost)
	for _, z := range zones {
		if !z.Closed() || deniedByName(z) {
			continue
		}
		for _, source := range z.Sources {
			for _, p := range ports {
				out = append(out, ruleFrom(source)+p+"<drop/></rule>")
			}
		}
	}
	return append(out, ports...)
}

var macAddress = regexp.MustCompile(`^([[:xdigit:]]{2}:){5}[[:xdigit:]]{2}$`)

// ruleFrom starts a rich rule for a zone's source, which is an ipset, a MAC address, an address or a network.
func ruleFrom(source string) string {
	text := html.EscapeString(source)
	if name, ok := strings.CutPrefix(text, "ipset:"); ok {
		return `<rule><source ipset="` + name + `"/>`
	}
	if macAddress.MatchString(source) {
		return `<rule><source mac="` + text + `"/>`
	}
	if strings.Contains(source, ":") {
		return `<rule family="ipv6"><source address="` + text + `"/>`
	}
	return `<rule family="ipv4"><source address="` + text + `"/>`
}

// AdmitsAPIClients reports whether any zone lets clients outside the cluster reach the API server.
func AdmitsAPIClients(zones []components.FirewalldZone) bool {
	closedInterface := slices.ContainsFunc(zones, func(z components.FirewalldZone) bool { return z.Closed() && z.HasInterfaces() })
	return !closedInterface || slices.ContainsFunc(zones, func(z components.FirewalldZone) bool {
		assigned := len(z.Interfaces)+len(z.Sources) > 0
		opened := slices.Contains(z.Allowed, "6443/tcp") || slices.Contains(z.Allowed, "kube-apiserver")
		return z.Name != "clusterctl" && (assigned && !z.Closed() || z.Active() && opened)
	})
}
