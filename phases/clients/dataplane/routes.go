package dataplane

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// divertedRoutes returns an error for each host that routes an address that did not respond past flannel's devices.
func (d Diagnosis) divertedRoutes(ctx context.Context, faults map[string][]error) (map[string]error, error) {
	found := make([]error, len(d.Hosts))
	err := fanout.Each(ctx, d.Parallel, d.Hosts, func(i int, h inventory.Host) error {
		silent, ok := errors.AsType[tunnelTimeout](errors.Join(faults[h.Name]...))
		if !ok {
			return nil
		}
		handle, err := d.Pool.Get(h.Name)
		if err != nil {
			return err
		}
		ctx, cancel := timescale.WithTimeout(ctx, stateTimeout)
		defer cancel()
		// Without a route, the failed connection stays the only evidence.
		out, _ := handle.Run(ctx, host.Cmd{Args: []string{"sh", "-c", `PATH=$PATH:/usr/sbin:/sbin; ip -o route get "$1"`, "route", silent.to.String()}})
		found[i] = diverted(silent.to, string(out.Stdout))
		return nil
	})
	out := map[string]error{}
	for i, h := range d.Hosts {
		if found[i] != nil {
			out[h.Name] = found[i]
		}
	}
	return out, err
}

// diverted judges the output of "ip route get" for an address in the pod network of another host.
func diverted(to netip.Addr, route string) error {
	words := strings.Fields(route)
	after := func(key, fallback string) string {
		if i := slices.Index(words, key); i >= 0 && i+1 < len(words) {
			return words[i+1]
		}
		return fallback
	}
	device, table := after("dev", ""), after("table", "main")
	if device == "" || strings.HasPrefix(device, "flannel") {
		return nil
	}
	repair := &remedy.Repair{Action: remedy.Do("exclude the cluster's pod range from the routes of %s, which may belong to a VPN", device)}
	return repair.For(fmt.Errorf("routing table %s sends the pod address %s to %s instead of the pod network", table, to, device))
}
