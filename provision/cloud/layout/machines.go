// Package layout says what a cluster has in any cloud: its machines with their addresses, who may
// talk to whom, and what a machine does at its first boot. It is pure: same input, same result.
package layout

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"

	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

const (
	// HostType is the component around a host's machine in every cloud's program.
	HostType = "clusterctl:index:Host"
	// BastionType is the component beside a bastion, which keeps its nonce.
	BastionType = "clusterctl:index:Bastion"
	// PoolType is the component around the role or service account of a worker pool.
	PoolType = "clusterctl:index:Pool"
	// ImagesType is the component that keeps which images were looked up.
	ImagesType = "clusterctl:index:Images"
)

// EmptyKeySet stands for the service account keys in the plan of a new cluster.
const EmptyKeySet = `{"keys":[]}`

// Machine is one host before a cloud has made it.
type Machine struct {
	Name    string
	Role    inventory.Role
	Pool    string // of workers; empty for others
	Zone    int    // index of its zone, and of its range in Ranges
	Address netip.Addr
	Spot    bool // the cloud may reclaim it
}

// MayHoldEtcd reports whether the machine has a disk for etcd, and is protected for what is on it. That is so with
// control planes whoever runs etcd: it may move, and a machine that exists gets and loses no disk without being replaced.
func (m Machine) MayHoldEtcd() bool { return m.Role != inventory.Worker }

// Peer is what the machine is in Rules.
func (m Machine) Peer() Peer { return ByRole(m.Role, ControlPlanes, EtcdHosts, Workers) }

// ByRole picks what is meant for hosts of a role.
func ByRole[T any](role inventory.Role, controlPlane, etcd, worker T) T {
	switch role {
	case inventory.ControlPlane:
		return controlPlane
	case inventory.Etcd:
		return etcd
	}
	return worker
}

// Cluster is what a cloud's program is made from.
type Cluster struct {
	Spec     *spec.Cluster
	Machines []Machine
	// LoginKey is the public key that may log in, as a line of authorized_keys.
	LoginKey string
	// RevokesLoginKey is set while existing machines may have a leaked key instead of LoginKey.
	RevokesLoginKey bool
	// Nonces are what machines prove their host keys with, by name; one that exists without has none.
	Nonces map[string]string
	// Unprotected is for previews: the engine refuses to say what it would do to what is protected.
	Unprotected bool
	// Seen is what the cloud's state had of the cluster before this run.
	Seen Seen
	// Replacing names an existing machine that preflight checks treat as one to be created.
	Replacing string
	// PlanOnly makes preflight checks report missing permissions as notes.
	PlanOnly bool
	// Unfinished names machines that an interrupted run left incomplete. They are deleted before the program runs.
	Unfinished []string
	// Placement holds the physical host of each new machine that the cloud would not keep apart from its peers.
	Placement map[string]string
	// KeySet holds the public service account keys as a JSON Web Key Set. If it is empty, the published keys stay.
	KeySet string
	// Pruning is set in the run that deletes the hosts that have left the cluster.
	Pruning bool
	// Salt is random text for the IDs of new resources whose previous ID the cloud may still reserve.
	Salt string
	// Notes takes what a reader of a preview should know besides the changes; nil: nobody reads.
	Notes *[]string
}

// Difference is a setting of a machine that differs from the spec.
type Difference struct {
	Field, Have, Want string
}

// Note adds a note to the preview, once.
func (c Cluster) Note(text string) {
	if c.Notes != nil && !slices.Contains(*c.Notes, text) {
		*c.Notes = append(*c.Notes, text)
	}
}

// Seen is what is known of a cluster that exists, wholly or in part.
type Seen struct {
	// Founded says that there is a state of this cluster.
	Founded bool
	// IDs are those of everything in the state.
	IDs []string
	// Inputs holds the recorded inputs of each resource, by type and name.
	Inputs map[string]map[string]map[string]any
	// Images are the ids of images that were looked up before, by what was looked up.
	Images map[string]string
	// Machines are the ids of the machines in the state, by name.
	Machines map[string]string
	// Nonces are those that the state keeps, by machine.
	Nonces map[string]string
	// Boot holds the recorded first-boot settings, by host.
	Boot map[string]BootSettings
	// HasDisks holds the hosts that have a separate disk resource, which can outlive a spot machine.
	HasDisks map[string]bool
	// Taken says of which of them the state lacks what cannot be read back: they were taken over.
	Taken map[string]bool
	// Addresses are the machines' cluster addresses, by name.
	Addresses map[string]netip.Addr
	// Zones are the names of the machines' zones, by machine.
	Zones map[string]string
	// Pending are names of resources by type whose making was cut off, so that nobody knows
	// whether they are there.
	Pending map[string][]string
}

// Machines lists the hosts that the spec counts, control planes first, then those of etcd, then the pools in the
// spec's order. The n-th of each is in the n-th of the zones, round and round.
func Machines(s *spec.Cluster, zones int) []Machine {
	var out []Machine
	add := func(role inventory.Role, pool, infix string, n int) {
		for i := range n {
			out = append(out, Machine{Name: s.HostName(infix, i+1), Role: role, Pool: pool, Zone: zoneOf(s, pool, i, zones), Spot: role == inventory.Worker && s.Spec.Provider.Spot(pool)})
		}
	}
	add(inventory.ControlPlane, "", spec.ControlPlanePool, s.Spec.ControlPlane.Replicas)
	add(inventory.Etcd, "", spec.EtcdPool, s.Spec.Etcd.Replicas)
	for _, p := range s.Spec.Workers {
		add(inventory.Worker, p.Name, p.Name, p.Replicas)
	}
	return out
}

// zoneOf returns the zone of a pool's n-th host.
func zoneOf(s *spec.Cluster, pool string, n, zones int) int {
	p := s.Spec.Provider
	if p.VSphere != nil {
		return 1 + slices.IndexFunc(p.VSphere.Pools, func(o spec.VSpherePool) bool { return o.Name == pool && o.Addresses != nil })
	}
	if own := p.Pool(pool).Zones; len(own) > 0 {
		return slices.Index(p.Zones(), own[n%len(own)])
	}
	return n % zones
}

// Allocate gives every machine an address of its zone's range: the one that it has, or the lowest
// that no machine has. The first address of a range is omitted, so that a range may be a whole
// subnet of a network without a gateway in it.
func Allocate(machines []Machine, ranges []netip.Prefix, have map[string]netip.Addr) error {
	taken := map[netip.Addr]bool{}
	for _, a := range have {
		taken[a] = true
	}
	next := map[netip.Prefix]netip.Addr{} // zones may share a range
	for i := range machines {
		m := &machines[i]
		if a, ok := have[m.Name]; ok {
			m.Address = a
			continue
		}
		a, begun := next[ranges[m.Zone]]
		if !begun {
			a = ranges[m.Zone].Masked().Addr().Next()
		}
		for taken[a] {
			a = a.Next()
		}
		if !ranges[m.Zone].Contains(a.Next()) { // the last one is the broadcast address, if any
			return remedy.With(fmt.Errorf("the range %s has no address left for host %s", ranges[m.Zone], m.Name), remedy.Do("use a larger network, or fewer hosts in a zone"))
		}
		m.Address, taken[a], next[ranges[m.Zone]] = a, true, a.Next()
	}
	return nil
}

// Outputs is what a cloud tells once machines are there.
type Outputs struct {
	Endpoint string            // of the API's load balancer; empty: there is none
	Bastion  string            // public address
	Public   map[string]string // public addresses of hosts, by name
	Places   map[string]inventory.Place
}

// Login says how hosts are logged in to.
type Login struct {
	User, KeyPath, KnownHostsPath string
}

// Inventory gives the hosts as the rest of the program sees them. What the outputs do not have
// yet is left open: a host that is not there is not connected to.
func Inventory(s *spec.Cluster, machines []Machine, out Outputs, login Login) inventory.Inventory {
	inv := inventory.Inventory{ExternalEtcd: s.Spec.Etcd.External != nil}
	for _, m := range machines {
		ssh := inventory.SSH{Address: m.Address.String(), Port: spec.DefaultSSHPort, User: login.User, KeyPath: login.KeyPath, KnownHostsPath: login.KnownHostsPath}
		settings := cmp.Or(s.Spec.Provider.Cloud(), &spec.CloudSettings{})
		ssh.Proxy = inventory.NewProxy(settings.ProxyCommand, filepath.Dir(s.File))
		if out.Bastion != "" && !settings.HasProxy() {
			bastion := ssh
			bastion.Address = out.Bastion
			ssh.Bastion = &bastion
		}
		if public := out.Public[m.Name]; public != "" {
			ssh.Address = public
		}
		h := inventory.Host{Name: m.Name, Role: m.Role, Pool: m.Pool, Address: m.Address, SSH: ssh, Place: out.Places[m.Name]}
		if zones := s.Spec.Provider.Zones(); h.Place == (inventory.Place{}) && len(zones) > 0 {
			h.Place.Zone = zones[m.Zone] // The machine will be created there.
		}
		for _, p := range s.Spec.Workers {
			if p.Name == m.Pool {
				h.Labels = maps.Clone(p.Labels)
				for _, t := range p.Taints {
					h.Taints = append(h.Taints, inventory.Taint(t))
				}
			}
		}
		inv.Hosts = append(inv.Hosts, h)
	}
	return inv
}

// Part gives the n-th part of a range that is divided into 2^bits equal ones.
func Part(p netip.Prefix, bits, n int) netip.Prefix {
	a := p.Masked().Addr().As4()
	shift := 32 - p.Bits() - bits
	v := uint32(a[0])<<24 | uint32(a[1])<<16 | uint32(a[2])<<8 | uint32(a[3])
	v += uint32(n) << shift
	return netip.PrefixFrom(netip.AddrFrom4([4]byte{byte(v >> 24), byte(v >> 16), byte(v >> 8), byte(v)}), p.Bits()+bits)
}
