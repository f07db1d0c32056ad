package layout

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// Ranges gives the addresses that hosts may have, by zone.
func Ranges(s *spec.Cluster) ([]netip.Prefix, error) {
	switch p := s.Spec.Provider; {
	case p.AWS != nil:
		return awsRanges(p.AWS)
	case p.GCP != nil:
		return gcpRanges(p.GCP)
	case p.VSphere != nil:
		return vsphereRanges(p.VSphere)
	}
	return nil, errors.New("internal error: tried to manage cloud resources, but spec.provider is not aws, gcp or vsphere")
}

// Plan lists the machines of a spec with their addresses; those that were seen keep theirs, and their
// zones, also when the spec names more zones than before.
func Plan(s *spec.Cluster, seen Seen) ([]Machine, error) {
	ranges, err := Ranges(s)
	if err != nil {
		return nil, err
	}
	machines := Machines(s, len(ranges))
	for i, m := range machines {
		if zone := slices.Index(s.Spec.Provider.Zones(), cmp.Or(seen.Zones[m.Name], s.Spec.Provider.Cloud().NewZones[m.Name])); zone >= 0 {
			machines[i].Zone = zone
		}
	}
	return machines, Allocate(machines, ranges, seen.Addresses)
}

// Planned is the inventory of a cluster that does not exist yet.
func Planned(s *spec.Cluster) (inventory.Inventory, error) {
	machines, err := Plan(s, Seen{})
	return Inventory(s, machines, Outputs{}, Login{}), err
}

// awsRanges gives the part of each zone's subnet that hosts take their addresses from: the second
// quarter of a subnet that is made, so that what AWS itself puts there stays apart.
func awsRanges(a *spec.AWS) ([]netip.Prefix, error) {
	out := make([]netip.Prefix, len(a.Zones))
	for i, zone := range a.Zones {
		if a.Network.VPCID == "" {
			subnet, err := AWSHostSubnet(a, i)
			if err != nil {
				return nil, err
			}
			out[i] = Part(subnet, 2, 1)
			continue
		}
		s, err := AWSSubnet(a, zone)
		if err != nil {
			return nil, err
		}
		if out[i], err = netip.ParsePrefix(s.HostCIDR); err != nil {
			return nil, fmt.Errorf("spec.provider.aws.network.subnets: the hostCIDR of %s must be a CIDR such as 10.0.1.0/24, got %q", s.ID, s.HostCIDR)
		}
	}
	return out, nil
}

// AWSHostSubnet is a sixteenth of the VPC, one for each zone; the last sixteenth is left for edges.
func AWSHostSubnet(a *spec.AWS, zone int) (netip.Prefix, error) {
	vpc, err := netip.ParsePrefix(a.Network.CIDR)
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("spec.provider.aws.network.cidr: %w", err)
	}
	return Part(vpc, 4, zone), nil
}

// AWSEdgeSubnet has the load balancer, the NAT gateway and the bastion: a sixteenth of the last
// sixteenth of the VPC, one for each zone.
func AWSEdgeSubnet(a *spec.AWS, zone int) (netip.Prefix, error) {
	vpc, err := netip.ParsePrefix(a.Network.CIDR)
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("spec.provider.aws.network.cidr: %w", err)
	}
	return Part(Part(vpc, 4, 15), 4, zone), nil
}

// AWSSubnet gives the existing subnet of a zone.
func AWSSubnet(a *spec.AWS, zone string) (spec.AWSSubnet, error) {
	for _, s := range a.Network.Subnets {
		if s.Zone == zone {
			return s, nil
		}
	}
	return spec.AWSSubnet{}, fmt.Errorf("spec.provider.aws.network.subnets: no subnet is in zone %s", zone)
}

// gcpRanges gives the same range for each zone, since a subnetwork is a region's: the second
// quarter of one that is made, so that what Google itself puts there stays apart.
func gcpRanges(g *spec.GCP) ([]netip.Prefix, error) {
	text, made := g.Network.CIDR, g.Network.Name == ""
	if !made {
		text = g.Network.HostCIDR
	}
	r, err := netip.ParsePrefix(text)
	if err != nil {
		return nil, fmt.Errorf("spec.provider.gcp.network: %w", err)
	}
	if made {
		r = Part(r, 2, 1)
	}
	out := make([]netip.Prefix, len(g.Zones))
	for i := range out {
		out[i] = r
	}
	return out, nil
}

// vsphereRanges returns the provider's range, followed by that of each entry of pools.
func vsphereRanges(v *spec.VSphere) ([]netip.Prefix, error) {
	var out []netip.Prefix
	for _, p := range append([]spec.VSpherePool{{}}, v.Pools...) {
		r, err := netip.ParsePrefix(v.ForPool(p.Name).Addresses.HostCIDR)
		if err != nil {
			return nil, err
		}
		out = append(out, r)
	}
	return out, nil
}
