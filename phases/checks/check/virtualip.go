package check

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/components/vip"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
	"clusterctl/provision/timescale"
)

// arpTimeout covers two ARP requests.
const arpTimeout = 1500 * time.Millisecond

func setsVirtualIP(in Input) bool { return in.Cluster.Spec.VirtualIP().IsValid() }

// virtualIP refuses an address that is outside the subnet of a control-plane host, or that something else uses.
func virtualIP(ctx context.Context, in Input) ([]finding.Finding, error) {
	c, ip := in.Cluster, in.Cluster.Spec.VirtualIP()
	refuse := func(format string, args ...any) ([]finding.Finding, error) {
		return []finding.Finding{finding.Refusal(c.Spec.Path, fmt.Sprintf("spec.controlPlane.virtualIP: %s ", ip)+fmt.Sprintf(format, args...),
			remedy.Do("choose an unused address in the subnet of the control-plane hosts"))}, nil
	}
	ours := false
	for _, h := range c.Known().Hosts {
		nets := in.Observed.Reports[h.Name].Nets
		i := slices.IndexFunc(nets, func(n observe.Net) bool { return n.Prefix.Addr() == ip })
		held := i >= 0 && nets[i].Dynamic && nets[i].Prefix.IsSingleIP()
		if h.Address == ip || i >= 0 && !held {
			return refuse("is already an address of %s", h.Name)
		}
		ours = ours || held
	}
	prober := ""
	for _, h := range c.Inventory.ControlPlanes() {
		device, seen := clusterInterface(in, h)
		if !seen {
			continue
		}
		if !spec.IsHostAddress(device.Prefix, ip) {
			return refuse("is not a usable address in the subnet %s of host %s", device.Prefix.Masked(), h.Name)
		}
		// While the address moves, no report may show it.
		prober, ours = h.Name, ours || c.Running[h.Name][vip.Name] != "" && !rewritesVIPUnit(in, h.Name)
	}
	if ours || prober == "" {
		return nil, nil
	}
	handle, err := in.Hosts.Get(prober)
	if err != nil {
		return nil, err
	}
	mac, err := neighbour(ctx, handle, ip)
	if err != nil || mac == "" {
		return nil, err
	}
	return refuse("is already in use by the device with MAC address %s", mac)
}

func rewritesVIPUnit(in Input, name string) bool {
	for s := range engine.Each(in.Planned) {
		if s.Key.Host == name && s.Key.Name == vip.UnitPath {
			return true
		}
	}
	return false
}

// neighbour returns the MAC address that responds to ARP for ip, or "". A connection attempt makes the host's kernel ask.
func neighbour(ctx context.Context, h host.Host, ip netip.Addr) (string, error) {
	cache := func(verb string) (host.Result, error) {
		return h.Run(ctx, host.Cmd{Args: []string{"sh", "-c", `PATH=$PATH:/usr/sbin:/sbin ip neighbour "$1" to "$2"`, "arp", verb, ip.String()}, Root: true})
	}
	if _, err := cache("flush"); err != nil {
		return "", err
	}
	brief, cancel := timescale.WithTimeout(ctx, arpTimeout)
	defer cancel()
	if conn, err := h.Dial(brief, "tcp", components.HostPort(ip.String(), components.APIServerPort)); err == nil {
		_ = conn.Close()
	}
	out, err := cache("show")
	_, rest, _ := strings.Cut(string(out.Stdout), " lladdr ")
	mac, _, _ := strings.Cut(rest, " ")
	return mac, err
}
