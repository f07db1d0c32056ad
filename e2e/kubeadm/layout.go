package kubeadm

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"clusterctl/components"
	"clusterctl/provision/inventory"
	"clusterctl/provision/local"
	"clusterctl/provision/spec"
)

const (
	// EtcdHost runs the external etcd.
	EtcdHost = "etcd1.internal"
	// BalancerHost runs HAProxy in front of several API servers.
	BalancerHost = "lb.internal"
	// SpareHost has the images of the CNI, but no runtime. It can join the cluster after an adoption.
	SpareHost = "spare.internal"

	spareRole    inventory.Role = "spare"
	balancerRole inventory.Role = "load-balancer"

	maxControlPlanes = 9
	maxWorkers       = 20
)

// layout is the local provider's view of the hosts. The provider accepts custom names only for control planes, so its
// spec lists every host as one.
type layout struct {
	spec  *spec.Cluster
	roles map[string]inventory.Role
}

func newLayout(o Options) (layout, error) {
	if o.ControlPlanes < 1 || o.ControlPlanes > maxControlPlanes || o.Workers < 0 || o.Workers > maxWorkers {
		return layout{}, fmt.Errorf("a cluster needs 1 to %d control planes and 0 to %d workers", maxControlPlanes, maxWorkers)
	}
	text, err := render("hosts.yaml", o)
	if err != nil {
		return layout{}, err
	}
	s, err := spec.Parse("hosts.yaml", text)
	if err != nil {
		return layout{}, err
	}
	subnet, err := netip.ParsePrefix(s.Spec.Provider.Local.Subnet)
	if err != nil {
		return layout{}, err
	}
	l := layout{spec: s, roles: map[string]inventory.Role{}}
	s.Spec.ControlPlane.Replicas = 0
	add := func(name string, role inventory.Role, offset int) {
		l.roles[name] = role
		s.Spec.ControlPlane.Hosts = append(s.Spec.ControlPlane.Hosts, spec.Host{Name: name, Address: spec.NthAddress(subnet, offset).String()})
	}
	for i := range o.ControlPlanes {
		add(fmt.Sprintf("cp%d.internal", i+1), inventory.ControlPlane, 11+i)
	}
	for i := range o.Workers {
		add(fmt.Sprintf("worker%d.internal", i+1), inventory.Worker, 21+i)
	}
	if o.Spare {
		add(SpareHost, spareRole, 5)
	}
	if o.ExternalEtcd {
		add(EtcdHost, inventory.Etcd, 4)
	}
	if o.ControlPlanes > 1 {
		add(BalancerHost, balancerRole, 10)
	}
	return l, nil
}

func (l layout) inventory(ctx context.Context, provider *local.Provider) (inventory.Inventory, error) {
	inv, err := provider.Inventory(ctx, l.spec)
	for i, h := range inv.Hosts {
		inv.Hosts[i].Role = l.roles[h.Name]
	}
	return inv, err
}

// Nodes returns the hosts that run a kubelet, control planes first.
func (c *Cluster) Nodes() []inventory.Host {
	return slices.Concat(c.Inventory.ControlPlanes(), c.Inventory.Workers())
}

func apiAddress(h inventory.Host) string {
	return components.HostPort(h.Address.String(), components.APIServerPort)
}
