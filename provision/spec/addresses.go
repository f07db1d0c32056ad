package spec

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/provision/remedy"

	"k8s.io/apimachinery/pkg/util/validation/field"
)

// addressRange is a range that the cluster uses, with its effective value.
type addressRange struct {
	netip.Prefix
	path     *field.Path
	forHosts bool // hosts take their addresses from it
}

// usedAddress is an address that must be outside the pod and service ranges.
type usedAddress struct {
	netip.Addr
	path *field.Path
}

// checkAddresses compares all ranges and addresses of the cluster with one another: effective
// values, after defaults, because a default collides as badly as a typed value.
func (v *validator) checkAddresses() {
	ranges := v.ranges()
	for i, a := range ranges {
		for _, b := range ranges[:i] {
			if a.Overlaps(b.Prefix) {
				v.addOverlap(b, a)
			}
		}
	}
	v.checkFamilies(ranges)
	for _, a := range v.usedAddresses() {
		for _, r := range ranges {
			if r.forHosts {
				continue
			}
			if r.Contains(a.Addr) && !v.inKubeadmServiceRange(r, a.Addr) {
				v.add(a.path, fmt.Sprintf("%s is inside %s", a.Addr, v.nameRange(r)), remedy.Do("use another address, or change that range to exclude this address"))
			}
		}
	}
	v.checkClusterAddresses()
}

// ranges lists those that can be read.
func (v *validator) ranges() []addressRange {
	var out []addressRange
	add := func(path *field.Path, list string, forHosts bool) {
		if strings.Contains(list, ",") && !isPair(list) {
			return
		}
		for _, p := range ParseCIDRs(list) {
			if !p.Addr().Is4In6() {
				out = append(out, addressRange{p.Masked(), path, forHosts})
			}
		}
	}
	add(at("network", "podCIDR"), v.c.Spec.Network.PodCIDR, false)
	add(at("network", "serviceCIDR"), v.c.Spec.Network.ServiceCIDR, false)
	if l := v.c.Spec.Provider.Local; l != nil {
		add(at("provider", "local", "subnet"), l.Subnet, true)
	}
	if a := v.c.Spec.Provider.AWS; a != nil {
		add(at("provider", "aws", "network", "cidr"), a.Network.CIDR, true)
		for i, s := range a.Network.Subnets {
			add(at("provider", "aws", "network", "subnets").Index(i).Child("hostCIDR"), s.HostCIDR, true)
		}
	}
	if g := v.c.Spec.Provider.GCP; g != nil {
		add(at("provider", "gcp", "network", "cidr"), g.Network.CIDR, true)
		add(at("provider", "gcp", "network", "hostCIDR"), g.Network.HostCIDR, true)
	}
	if s := v.c.Spec.Provider.VSphere; s != nil {
		add(at("provider", "vsphere", "addresses", "subnet"), s.Addresses.Subnet, true)
		subnets := []string{s.Addresses.Subnet}
		for i, p := range s.Pools {
			if p.Addresses != nil && !slices.Contains(subnets, p.Addresses.Subnet) {
				subnets = append(subnets, p.Addresses.Subnet)
				add(at("provider", "vsphere", "pools").Index(i).Child("addresses", "subnet"), p.Addresses.Subnet, true)
			}
		}
	}
	return out
}

// addOverlap reports at the range that the file sets; when it sets both, at the second.
func (v *validator) addOverlap(a, b addressRange) {
	if !v.isSet(b.path) {
		a, b = b, a
	}
	v.add(b.path, fmt.Sprintf("%s overlaps %s", b.Prefix, v.nameRange(a)), remedy.Do("choose ranges that do not overlap"))
}

// nameRange names a range in a message: spec.network.serviceCIDR (10.96.0.0/16 by default).
func (v *validator) nameRange(r addressRange) string {
	text := r.Prefix.String()
	if !v.isSet(r.path) {
		text += " by default"
	}
	return fmt.Sprintf("%s (%s)", v.where(r.path), text)
}

// checkFamilies requires the families of podCIDR in all ranges and cluster addresses.
func (v *validator) checkFamilies(ranges []addressRange) {
	if len(ranges) == 0 || ranges[0].path.String() != at("network", "podCIDR").String() {
		return
	}
	if v.c.Spec.Network.IsDualStack() {
		v.checkDualStack()
		return
	}
	v.checkSingleStack()
	pods := ranges[0]
	for _, r := range ranges[1:] {
		paired := slices.ContainsFunc(ranges, func(o addressRange) bool { return o.path == r.path && o.Prefix != r.Prefix })
		if !paired && r.Addr().Is4() != pods.Addr().Is4() {
			v.addFamily(r.path, r.Prefix, pods)
		}
	}
	for h, path := range v.c.hosts() {
		if a := h.ClusterAddress(); a.IsValid() && checkAddress(a) == nil && a.Is4() != pods.Addr().Is4() {
			v.addFamily(clusterAddressPath(h, path), a, pods)
		}
	}
}

func (v *validator) addFamily(path *field.Path, value fmt.Stringer, pods addressRange) {
	if !v.isSet(path) {
		v.add(pods.path, fmt.Sprintf("%s is not in the same IP family as %s (the default for %s)", pods.Prefix, value, path),
			remedy.Do("set both fields to IPv4 ranges or both to IPv6 ranges"))
		return
	}
	v.add(path, fmt.Sprintf("%s is not in the same IP family as %s", value, v.nameRange(pods)), remedy.Do("use only IPv4 or only IPv6 for pods, services and hosts"))
}

// clusterAddressPath is the field that ClusterAddress reads.
func clusterAddressPath(h *Host, path *field.Path) *field.Path {
	if h.PrivateAddress != "" {
		return path.Child("privateAddress")
	}
	return path.Child("address")
}

// usedAddresses lists the IP addresses of hosts, bastions and the endpoint.
func (v *validator) usedAddresses() []usedAddress {
	var out []usedAddress
	add := func(path *field.Path, text string) {
		if a, err := netip.ParseAddr(text); err == nil && v.isSet(path) {
			out = append(out, usedAddress{a, path})
		}
	}
	bastion := func(path *field.Path, s SSHSettings) {
		if s.Bastion != nil {
			add(path.Child("bastion", "address"), s.Bastion.Address)
		}
	}
	if s := v.c.Spec.Provider.SSH; s != nil {
		bastion(at("provider", "ssh"), s.SSHSettings)
	}
	for h, path := range v.c.hosts() {
		add(path.Child("address"), h.Address)
		for text := range strings.SplitSeq(h.PrivateAddress, ",") {
			add(path.Child("privateAddress"), text)
		}
		bastion(path, h.SSHSettings)
	}
	if host, _, ok := v.c.ControlPlaneEndpoint(); ok {
		add(at("controlPlane", "endpoint"), host)
	}
	return out
}

// checkClusterAddresses checks that each host has a cluster address of its own that others reach.
func (v *validator) checkClusterAddresses() {
	seen := v.distinct()
	for h, path := range v.c.hosts() {
		if h.PrivateAddress != "" {
			v.checkPrivateAddress(path.Child("privateAddress"), h.PrivateAddress)
		}
		for _, a := range []netip.Addr{h.ClusterAddress(), h.SecondaryAddress()} {
			if !a.IsValid() {
				continue
			}
			p := clusterAddressPath(h, path)
			if a.IsLoopback() || a.IsLinkLocalUnicast() && a.Zone() == "" {
				v.add(p, fmt.Sprintf("%s is not reachable from other hosts", a), remedy.Do("to use another address for cluster traffic, set this host's privateAddress field"))
			}
			seen.add(a.String(), p, "the cluster address %s")
		}
	}
}

func (v *validator) checkPrivateAddress(path *field.Path, list string) {
	var families []string
	for text := range strings.SplitSeq(list, ",") {
		a, err := netip.ParseAddr(text)
		if err != nil {
			v.add(path, fmt.Sprintf("must be an IP address, got %q", text), nil)
			return
		}
		if err := checkAddress(a); err != nil {
			v.add(path, err.Error(), nil)
		}
		if slices.Contains(families, Family(a)) {
			v.add(path, fmt.Sprintf("has two %s addresses, but only one of each family is allowed", Family(a)), nil)
			return
		}
		families = append(families, Family(a))
	}
}

// dnsIndex is which address of the service range cluster DNS has, as in kubeadm and every
// distribution since: 10.96.0.10 of 10.96.0.0/16.
const dnsIndex = 10

// APIServiceAddress is the first address of the service range, which kube-apiserver gives to the
// service kubernetes.default.
func (c *Cluster) APIServiceAddress() netip.Addr { return c.serviceAddress(1) }

// DNSAddress returns the cluster IP of the DNS Service.
func (c *Cluster) DNSAddress() netip.Addr {
	if a, err := netip.ParseAddr(c.Spec.Addons.DNS.Address); err == nil {
		return a
	}
	return c.serviceAddress(dnsIndex)
}

// DNSAddresses returns the address of cluster DNS in each Service range.
func (c *Cluster) DNSAddresses() []netip.Addr {
	var out []netip.Addr
	for _, p := range c.Spec.Network.ServiceCIDRs() {
		out = append(out, NthAddress(p, dnsIndex))
	}
	if len(out) > 0 {
		out[0] = c.DNSAddress()
	}
	return out
}

// IsIPv6 reports whether the primary family is IPv6: that of the hosts' cluster addresses, the API and cluster DNS.
func (c *Cluster) IsIPv6() bool { return c.APIServiceAddress().Is6() }

// serviceAddress counts from the network address, whatever host bits the text has. It is invalid
// when the service range is.
func (c *Cluster) serviceAddress(n int) netip.Addr {
	ranges := c.Spec.Network.ServiceCIDRs()
	if len(ranges) == 0 {
		return netip.Addr{}
	}
	return NthAddress(ranges[0], n)
}

// NthAddress returns the address n places after a range's network address. It is invalid past the end of the family.
func NthAddress(p netip.Prefix, n int) netip.Addr {
	a := p.Masked().Addr()
	for range n {
		a = a.Next()
	}
	return a
}

// Loaded is one of several spec files.
type Loaded struct {
	Path    string
	Cluster *Cluster // nil when Err is not
	Err     error    // what Load would say, and where the cluster meets its peers
}

// LoadAll is Load for several files, in their order. Clusters of which one names another as its peer
// must have pod, service and host addresses that are apart, and no two may have the same name in one
// directory, where they would share their state.
func LoadAll(paths []string) []Loaded {
	out := make([]Loaded, len(paths))
	files := make([]*validator, len(paths))
	var documents []*document
	for i, path := range paths {
		out[i].Path = path
		data, err := readFile(path)
		if err == nil {
			d := readDocument(path, data)
			documents = append(documents, d)
			files[i], err = d.decode()
		}
		out[i].Err = err
	}
	for i, v := range files {
		if v == nil {
			continue
		}
		v.checkNotExtended(documents)
		for _, other := range files[:i] {
			if other != nil {
				v.checkTwin(other)
				v.checkPeer(other)
			}
		}
	}
	for i, v := range files {
		switch {
		case v == nil:
		case len(v.problems) > 0:
			out[i].Err = &Error{Path: v.c.File, Problems: sortProblems(v.problems)}
		default:
			out[i].Cluster = v.c
		}
	}
	return out
}

// checkTwin refuses two clusters that would have the same state or, in two directories, the same name.
func (v *validator) checkTwin(other *validator) {
	if v.c.Metadata.Name == other.c.Metadata.Name {
		path := field.NewPath("metadata", "name")
		v.add(path, fmt.Sprintf("%s is also the name of the cluster in %s", v.c.Metadata.Name, other.placeOf(path)), remedy.Do("give each cluster a unique name"))
	}
}

// placeOf is where a field is in its file: prod.yaml:12.
func (v *validator) placeOf(path *field.Path) string {
	at := v.position(path.String())
	return fmt.Sprintf("%s:%d", cmp.Or(at.file, v.c.File), at.line)
}

// checkPeer compares everything that has an address with that of a peer.
func (v *validator) checkPeer(peer *validator) {
	if !slices.Contains(v.c.Spec.Peers, peer.c.Metadata.Name) && !slices.Contains(peer.c.Spec.Peers, v.c.Metadata.Name) {
		return
	}
	var suggestion = remedy.Do("choose ranges that do not overlap")
	theirs := func(path *field.Path) string {
		return fmt.Sprintf("peer cluster %s (%s: %s)", peer.c.Metadata.Name, peer.placeOf(path), path)
	}
	for _, a := range v.ranges() {
		for _, b := range peer.ranges() {
			if a.Overlaps(b.Prefix) {
				v.add(a.path, fmt.Sprintf("%s overlaps the range %s of %s", a.Prefix, b.Prefix, theirs(b.path)), suggestion)
			}
		}
		for _, b := range peer.usedAddresses() {
			if a.Contains(b.Addr) {
				v.add(a.path, fmt.Sprintf("%s contains the address %s of %s", a.Prefix, b.Addr, theirs(b.path)), suggestion)
			}
		}
	}
	for _, a := range v.usedAddresses() {
		for _, b := range peer.ranges() {
			if b.Contains(a.Addr) {
				v.add(a.path, fmt.Sprintf("%s is inside the range %s of %s", a.Addr, b.Prefix, theirs(b.path)), suggestion)
			}
		}
	}
	v.checkPeerHosts(peer, theirs)
}

// checkPeerHosts refuses a host that is in two clusters.
func (v *validator) checkPeerHosts(peer *validator, theirs func(*field.Path) string) {
	for a, at := range v.c.hosts() {
		for b, there := range peer.c.hosts() {
			if a.ClusterAddress().IsValid() && a.ClusterAddress() == b.ClusterAddress() {
				v.add(at.Child("address"), fmt.Sprintf("%s is also used by %s", a.ClusterAddress(), theirs(there.Child("address"))),
					remedy.Do("remove the host from one of the clusters"))
			}
		}
	}
}
