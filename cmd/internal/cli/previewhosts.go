package cli

import (
	"net/netip"
	"reflect"

	"clusterctl/phases/pipeline/run"
	"clusterctl/provision"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/local"
	"clusterctl/provision/spec"
	"clusterctl/provision/static"
)

// planMachines gives the revisions of a preview their hosts, and derives the provider's plan from the two specs.
func planMachines(in *run.Comparison) (err error) {
	var before inventory.Inventory
	if in.Base != nil {
		if before, err = plannedInventory(in.Base.Spec, before); err != nil {
			return err
		}
		in.Base.Inventory = before
	}
	if in.Next.Inventory, err = plannedInventory(in.Next.Spec, before); err != nil || !in.Next.Spec.Spec.Provider.MakesHosts() {
		return err
	}
	for _, h := range in.Next.Inventory.Hosts {
		if _, exists := before.Get(h.Name); !exists {
			in.Machines = append(in.Machines, provision.Change{Verb: provision.Create, Kind: "host", Name: h.Name})
		}
	}
	for _, h := range before.Hosts {
		if _, stays := in.Next.Inventory.Get(h.Name); !stays {
			in.Machines = append(in.Machines, provision.Change{Verb: provision.Delete, Kind: "host", Name: h.Name})
		}
	}
	if in.Base != nil && !reflect.DeepEqual(in.Base.Spec.Spec.Provider, in.Next.Spec.Spec.Provider) {
		in.Machines = append(in.Machines, provision.Change{Verb: provision.Update, Kind: "settings", Name: "spec.provider", Detail: "only the provider can tell what it changes or replaces"})
	}
	return nil
}

// plannedInventory returns the hosts of a spec without asking a cloud or a name server. The hosts of before keep their addresses.
func plannedInventory(c *spec.Cluster, before inventory.Inventory) (inventory.Inventory, error) {
	if c.Spec.Provider.Local != nil {
		return local.Plan(c)
	}
	if c.Spec.Provider.SSH != nil {
		inv, err := static.Plan(c)
		assumeAddresses(inv, before)
		return inv, err
	}
	seen := layout.Seen{Addresses: map[string]netip.Addr{}, Zones: map[string]string{}}
	for _, h := range before.Hosts {
		seen.Addresses[h.Name], seen.Zones[h.Name] = h.Address, h.Place.Zone
	}
	machines, err := layout.Plan(c, seen)
	return layout.Inventory(c, machines, layout.Outputs{}, layout.Login{}), err
}

// assumeAddresses gives the hosts that have only a DNS name an address of the range for benchmarks (RFC 2544).
func assumeAddresses(inv, before inventory.Inventory) {
	known, used := map[string]netip.Addr{}, map[netip.Addr]bool{}
	for _, h := range before.Hosts {
		known[h.SSH.Address], used[h.Address] = h.Address, true
	}
	next := netip.MustParseAddr("198.19.0.1")
	for i, h := range inv.Hosts {
		if h.Address.IsValid() {
			continue
		}
		for used[next] {
			next = next.Next()
		}
		if !known[h.SSH.Address].IsValid() {
			known[h.SSH.Address], used[next] = next, true
		}
		inv.Hosts[i].Address = known[h.SSH.Address]
	}
}
