package static

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// lookups is how many names are looked up at the same moment.
const lookups = 16

// resolver looks up names; *net.Resolver is one.
type resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// resolveAll fills the addresses that are missing, of the cluster's IP families.
func resolveAll(ctx context.Context, r resolver, hosts []inventory.Host, s *spec.Cluster) error {
	return fanout.Each(ctx, lookups, hosts, func(i int, h inventory.Host) error {
		if h.Address.IsValid() {
			return nil
		}
		a, err := resolve(ctx, r, h.SSH.Address, s.IsIPv6())
		if err != nil {
			return remedy.With(fmt.Errorf("cannot determine the private IP address of %s: %w", h.Name, err), remedy.Do("set the host's privateAddress in the spec"))
		}
		hosts[i].Address = a
		if !s.Spec.Network.IsDualStack() || h.Role == inventory.Etcd {
			return nil
		}
		if hosts[i].Secondary, err = resolve(ctx, r, h.SSH.Address, !s.IsIPv6()); err != nil {
			return remedy.With(fmt.Errorf("spec.network.podCIDR is dual-stack, but host %s resolves only to an %s address: %w", h.Name, spec.Family(a), err),
				remedy.Do("set the host's privateAddress to both addresses, separated by a comma, with %s first", spec.Family(a)))
		}
		return nil
	})
}

// resolve gives the address that other hosts can use for name: the lowest one, so that the
// order of the answers does not matter. A loopback address, which a hosts file may give for
// this machine's own name, is none.
func resolve(ctx context.Context, r resolver, name string, ipv6 bool) (netip.Addr, error) {
	network := "ip4"
	if ipv6 {
		network = "ip6"
	}
	found, err := r.LookupNetIP(ctx, network, name)
	if err != nil {
		return netip.Addr{}, err
	}
	usable := slices.DeleteFunc(slices.Clone(found), func(a netip.Addr) bool {
		return a.IsLoopback() || a.IsUnspecified() || a.IsLinkLocalUnicast() || a.IsMulticast()
	})
	if len(usable) == 0 {
		return netip.Addr{}, errors.New(name + " does not resolve to an address that other hosts can reach")
	}
	return slices.MinFunc(usable, netip.Addr.Compare).Unmap(), nil
}
