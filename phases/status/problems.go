package status

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"clusterctl/components/balancer"
	"clusterctl/components/network"
	"clusterctl/phases/finding"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// problems reads from the script's answer which units of ours do not run, whether the host has its cluster address
// still, which certificates, members and the other hosts' settings name, and whether another pod network than ours counts.
func problems(h inventory.Host, pods network.Network, text string) []finding.Finding {
	var out []finding.Finding
	var have []string
	found, configured := false, strings.Contains(text, "cni "+pods.ConfigPath+"\n")
	for line := range strings.Lines(text) {
		f := strings.Fields(line)
		switch {
		case strings.HasPrefix(line, "down "+balancer.EtcdUnit+" inactive") && strings.Contains(text, "down kube-apiserver.service inactive"): // It stops with its API server.
		case len(f) >= 2 && f[0] == "down":
			down := symptomf(layerOf(f[1]), h.Name, "%s: %s is %s", h.Name, f[1], strings.Join(f[2:], " "))
			down.Class = f[1] + " is down"
			out = append(out, down)
		case len(f) == 2 && f[0] == "cni" && configured && pods.Overruled(f[1]):
			out = append(out, finding.Finding{Host: h.Name, Code: "pod-network", Message: fmt.Sprintf("%s: pods use the CNI configuration %s instead of the cluster's own", h.Name, f[1])})
		case len(f) >= 4 && (f[2] == "inet" || f[2] == "inet6"): // 2: eth0    inet 192.0.2.2/24 ...
			addr, _, _ := strings.Cut(f[3], "/")
			a, err := netip.ParseAddr(addr)
			found = found || err == nil && a.Unmap() == h.Address.Unmap()
			have = append(have, addr)
		}
	}
	if len(have) > 0 && !found && h.Address.IsValid() {
		f := faultf(h.Name, "%s: the host no longer has its address %s (current addresses: %s)", h.Name, h.Address, strings.Join(have, ", "))
		f.Code = "address"
		f.Remedy = "restore the address, or update it in the spec and run: clusterctl up SPEC"
		out = append(out, f)
	}
	return out
}

// unreachableText names the host once, although an error of the SSH transport starts with the name too.
func unreachableText(name string, err error) string {
	if away, ok := errors.AsType[*host.UnreachableError](err); ok && away.Host == name {
		return fmt.Sprintf("%s cannot be reached: %s", name, strings.TrimSuffix(fmt.Sprintf("%s: %v; %s", away.Addr, away.Err, away.Remedy), "; "))
	}
	if exit, ok := errors.AsType[*host.ExitError](err); ok && exit.Host == name {
		return fmt.Sprintf("cannot read the status of %s, because a command failed on the host; %s", name, cmp.Or(exit.Said(), fmt.Sprintf("exit code %d", exit.Code)))
	}
	return name + " cannot be reached: " + strings.TrimPrefix(err.Error(), name+": ")
}
