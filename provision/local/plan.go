package local

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"

	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Where a cluster's addresses are, counted from the start of its subnet. The blocks are fixed,
// so that growing a pool or adding a pool at the end of the list moves no other host.
const (
	gatewayOffset      = 1
	etcdOffset         = 4
	maxEtcdHosts       = 7
	controlPlaneOffset = 11
	maxControlPlanes   = 9
	poolOffset         = 21
	poolSize           = 20
)

// layout is everything about a cluster's hosts that follows from the spec alone.
type layout struct {
	cluster string
	net     string         // name of the switch's namespace and of this machine's interface on it
	subnets []netip.Prefix // one for each family, the primary first
	hosts   inventory.Inventory

	autoscaled []string
}

// gateways returns this machine's address on each subnet.
func (l layout) gateways() []netip.Addr {
	var out []netip.Addr
	for _, subnet := range l.subnets {
		out = append(out, spec.NthAddress(subnet, gatewayOffset))
	}
	return out
}

// onLink adds the prefix length of each subnet to its address.
func (l layout) onLink(addresses []netip.Addr) []netip.Prefix {
	out := make([]netip.Prefix, len(addresses))
	for i, a := range addresses {
		out[i] = netip.PrefixFrom(a, l.subnets[i].Bits())
	}
	return out
}

// subnetList returns the subnets as the spec writes them.
func (l layout) subnetList() string {
	var out []string
	for _, subnet := range l.subnets {
		out = append(out, subnet.String())
	}
	return strings.Join(out, ",")
}

// Plan gives the hosts of a cluster: names, addresses and SSH settings, control planes first,
// then the pools in the spec's order. It is pure. The paths of the SSH key and of known_hosts
// are left empty, since they depend on the state directory: Provider.Inventory fills them in.
func Plan(s *spec.Cluster) (inventory.Inventory, error) {
	l, err := newLayout(s)
	return l.hosts, err
}

const ipv4Range = "use an IPv4 range such as 10.89.7.0/24"

func newLayout(s *spec.Cluster) (layout, error) {
	if s.Spec.Provider.Local == nil {
		return layout{}, errors.New("cannot create local hosts: spec.provider.local is not set")
	}
	l := layout{cluster: s.Metadata.Name, net: networkName(s.Metadata.Name)}
	for text := range strings.SplitSeq(s.Spec.Provider.Local.Subnet, ",") {
		subnet, err := netip.ParsePrefix(text)
		if err != nil {
			return layout{}, remedy.With(fmt.Errorf("spec.provider.local.subnet: %w", err), remedy.Do("%s", ipv4Range))
		}
		l.subnets = append(l.subnets, subnet.Masked())
	}
	var err error
	if l.hosts.Hosts, err = planHosts(s, l.subnets[0]); err != nil {
		return layout{}, err
	}
	for _, subnet := range l.subnets[1:] {
		second, err := planHosts(s, subnet)
		if err != nil {
			return layout{}, err
		}
		for i, h := range second {
			l.hosts.Hosts[i].Secondary = h.Address
		}
	}
	for _, h := range s.AutoscaledHosts() {
		l.autoscaled = append(l.autoscaled, h.Name)
	}
	l.hosts.ExternalEtcd = s.Spec.Etcd.External != nil
	return l, nil
}

func planHosts(s *spec.Cluster, subnet netip.Prefix) ([]inventory.Host, error) {
	n := s.Spec.ControlPlane.Replicas
	if n > maxControlPlanes {
		return nil, fmt.Errorf("spec.controlPlane.replicas: %d local control-plane hosts exceed the maximum of %d", n, maxControlPlanes)
	}
	hosts, err := named(s.Spec.ControlPlane.Hosts)
	if err != nil {
		return nil, err
	}
	for i := range n {
		hosts = append(hosts, inventory.Host{
			Name:    fmt.Sprintf("%s-cp-%d", s.Metadata.Name, i+1),
			Role:    inventory.ControlPlane,
			Address: spec.NthAddress(subnet, controlPlaneOffset+i),
		})
	}
	if n := s.Spec.Etcd.Replicas; n > maxEtcdHosts {
		return nil, fmt.Errorf("spec.etcd.replicas: %d local etcd hosts exceed the maximum of %d", n, maxEtcdHosts)
	}
	for i := range s.Spec.Etcd.Replicas {
		hosts = append(hosts, inventory.Host{Name: s.HostName(spec.EtcdPool, i+1), Role: inventory.Etcd, Address: spec.NthAddress(subnet, etcdOffset+i)})
	}
	for p, pool := range s.Spec.Workers {
		if pool.Replicas > poolSize {
			return nil, remedy.With(fmt.Errorf("spec.workers[%d].replicas: %d local hosts exceed the maximum of %d per pool", p, pool.Replicas, poolSize),
				remedy.Do("move the extra hosts to a new pool at the end of spec.workers"))
		}
		for i := range pool.Replicas {
			hosts = append(hosts, inventory.Host{
				Name:    fmt.Sprintf("%s-%s-%d", s.Metadata.Name, pool.Name, i+1),
				Role:    inventory.Worker,
				Pool:    pool.Name,
				Address: spec.NthAddress(subnet, poolOffset+p*poolSize+i),
				Labels:  maps.Clone(pool.Labels),
				Taints:  taints(pool.Taints),
			})
		}
	}
	for i := range hosts {
		hosts[i].SSH = inventory.SSH{Address: hosts[i].Address.String(), Port: 22, User: "root"}
	}
	return hosts, checkHosts(hosts, subnet)
}

// named gives control planes that have names and addresses of their own. A spec file with local hosts
// cannot list any; who decides about addresses elsewhere, as a cloud does, can.
func named(list []spec.Host) ([]inventory.Host, error) {
	var hosts []inventory.Host
	for _, h := range list {
		address, err := netip.ParseAddr(h.Address)
		if err != nil {
			return nil, fmt.Errorf("invalid address for local host %s: %w", h.Name, err)
		}
		hosts = append(hosts, inventory.Host{Name: h.Name, Role: inventory.ControlPlane, Address: address})
	}
	return hosts, nil
}

// checkHosts refuses two hosts of one name (a pool called cp) and addresses outside the subnet.
func checkHosts(hosts []inventory.Host, subnet netip.Prefix) error {
	seen := map[string]bool{}
	for _, h := range hosts {
		if seen[h.Name] {
			return remedy.With(fmt.Errorf("worker pool %q would create host %s, but a control-plane host has the same name", h.Pool, h.Name), remedy.Do("rename the worker pool"))
		}
		seen[h.Name] = true
		if !subnet.Contains(h.Address) || h.Address == spec.PoolOf(subnet).Last {
			return remedy.With(fmt.Errorf("spec.provider.local.subnet: %s is too small to provide an address for host %s", subnet, h.Name), remedy.Do("use a larger range"))
		}
	}
	return nil
}

func taints(in []spec.Taint) []inventory.Taint {
	var out []inventory.Taint
	for _, t := range in {
		out = append(out, inventory.Taint{Key: t.Key, Value: t.Value, Effect: t.Effect})
	}
	return out
}

// networkName names a cluster's network; interface names have at most 15 bytes.
func networkName(cluster string) string {
	sum := sha256.Sum256([]byte(cluster))
	return "cc-" + hex.EncodeToString(sum[:4])
}

// namespace names the network namespace of a host. The host's name alone would not do: host
// a-b-c-1 can be of cluster a (pool b-c) and of cluster a-b (pool c).
func (l layout) namespace(host string) string { return l.net + "-" + host }

// macOf derives a host's hardware address from the last four bytes of its IP address, so that a host that was switched
// off and on again is found by the others without waiting for their ARP caches. The first byte
// marks the address as locally administered (IEEE 802, clause 8.2.2).
func macOf(a netip.Addr) net.HardwareAddr {
	bytes := a.As16()
	return slices.Concat(net.HardwareAddr{0x02, 0xcc}, bytes[12:])
}
