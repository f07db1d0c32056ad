package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
)

const (
	// podBridge connects the pods of a host.
	podBridge = "cni0"
	// sourceHook is the chain that sees a packet together with the interface that it arrived on.
	sourceHook = "prerouting"
)

// admitOnly drops new connections from and to pod addresses that are not listed. The rules therefore fail closed for a
// pod that starts while this program is down. They also cover link-local IPv6 addresses, which no policy can select.
func (r ruleset) admitOnly(addresses []string) {
	for _, family := range []string{"ip", "ip6"} {
		name := "known-" + family
		r.sets[name] = newSet(name, addressType(family), "pods of this host whose policies are in force")
	}
	for _, a := range addresses {
		r.sets["known-"+familyOf(a)].elements[a] = ""
	}
	drop := func(d direction, match string) rule {
		return rule{fmt.Sprintf(match, podBridge) + " counter name " + d.counter() + " drop", "unknown pod address"}
	}
	r.chains[sourceHook] = []rule{
		{"ct state established,related accept", ""},
		{"icmpv6 type { nd-router-solicit, nd-neighbor-solicit, nd-neighbor-advert, mld-listener-report, mld2-listener-report } accept", ""},
		// The route lookup exempts traffic that a pod forwards for another network, as a VPN gateway does.
		drop(egress, "iifname %[1]q ip saddr != @known-ip fib saddr oifname %[1]q"),
		drop(egress, "iifname %q ip6 saddr != @known-ip6"),
	}
	r.chains[hook] = append(r.chains[hook],
		drop(ingress, "oifname %q ip daddr != @known-ip fib daddr type unicast fib saddr type != local"),
		drop(ingress, "oifname %q ip6 daddr != @known-ip6 ip6 daddr != ff00::/8 fib saddr type != local"))
}

// filterBridgedIPv6 makes IPv6 packets between the pods of a host pass through the table. Pods have link-local
// addresses in IPv4 clusters too.
func filterBridgedIPv6() error {
	err := os.WriteFile("/proc/sys/net/bridge/bridge-nf-call-ip6tables", []byte("1"), 0)
	if errors.Is(err, fs.ErrNotExist) { // br_netfilter is not loaded yet; it starts with the setting enabled
		return nil
	}
	return err
}
