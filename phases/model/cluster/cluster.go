package cluster

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"clusterctl/components"
	"clusterctl/components/addon"
	"clusterctl/components/adoption"
	"clusterctl/components/autoscaler"
	"clusterctl/components/balancer"
	"clusterctl/components/cni"
	"clusterctl/components/containerd"
	"clusterctl/components/etcd"
	"clusterctl/components/hostconfig"
	"clusterctl/components/kubernetes"
	"clusterctl/components/linux"
	"clusterctl/components/network"
	"clusterctl/components/optional"
	"clusterctl/components/release"
	"clusterctl/components/renewal"
	"clusterctl/components/resource"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// made keeps the resources of components: several phases look at the same ones.
type made struct {
	mu      sync.Mutex
	byOwner map[owner][]resource.Resource
}

func (m *made) get(o owner) ([]resource.Resource, bool) {
	if m == nil {
		return nil, false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	rs, ok := m.byOwner[o]
	return rs, ok
}

func (m *made) put(o owner, rs []resource.Resource) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.byOwner[o] = rs
}

// owner is a component on a host.
type owner struct{ host, component string }

// Remembering gives the same cluster, which asks each component once for each host. Its fields
// must not change from then on.
func (c *Model) Remembering() *Model {
	next := *c
	next.made = &made{byOwner: map[owner][]resource.Resource{}}
	return &next
}

// plainHost is what a machine is taken for before it was asked.
var plainHost = components.HostFacts{CgroupV2: true, SysResource: true, ResolvConf: "/etc/resolv.conf"}

// HostFacts returns what a host reported about itself, or the facts of a typical machine if it was not probed.
func (c *Model) HostFacts(name string) components.HostFacts {
	if facts := c.Hosts[name].Facts; facts != nil {
		return *facts
	}
	return plainHost
}

// Node is what components may look at for one host.
func (c *Model) Node(h inventory.Host) components.Node {
	facts := c.HostFacts(h.Name)
	n := components.Node{
		Spec: c.Spec, Inventory: c.Inventory, Host: h, Facts: facts, Release: c.Release,
		Secrets: c.Secrets, Identity: c.Identity, Binaries: c.Programs.For(facts.Arch), EtcdStart: c.etcdStart(h), Emulated: c.Release.Emulated(),
		Texts: c.TextsOf(h.Name), Format: c.Format, Reversible: c.Reversible(),
	}
	n.Leaving = c.leavingHosts()
	return n
}

// Known is the inventory with the hosts that leave.
func (c *Model) Known() inventory.Inventory {
	out := c.Inventory
	out.Hosts = slices.Clone(out.Hosts)
	for _, l := range c.Leaving {
		out.Hosts = append(out.Hosts, l.Host)
	}
	return out
}

// Network is the cluster's pod network.
func (w Desired) Network() network.Network { return network.Of(w.Spec.Spec.Network) }

// componentsOf lists what runs on a host, in the order in which it is put there.
func (c *Model) componentsOf(h inventory.Host) []components.Component {
	out := []components.Component{linux.Component{}}
	if _, stays := c.Inventory.Get(h.Name); c.Inventory.RunsEtcd(h) || !stays && h.Role != inventory.Worker {
		out = append(out, etcd.Component{})
	}
	if h.Role == inventory.ControlPlane {
		out = append(out, kubernetes.APIServer{}, kubernetes.ControllerManager{}, kubernetes.Scheduler{})
	}
	enabled, _ := optional.On(c.Spec, c.Inventory, h)
	for _, o := range enabled {
		if o.Unit != nil {
			out = append(out, o.Unit)
		}
	}
	if autoscaler.NeedsPowerOff(c.Spec, h.Name) {
		out = append(out, autoscaler.PowerOff{})
	}
	if h.Role == inventory.Etcd {
		return append(out, renewal.Component{})
	}
	out = append(out, containerd.Component{}, cni.Component{}, balancer.Component{}, kubernetes.Kubectl{}, kubernetes.Kubelet{}, kubernetes.Proxy{}, renewal.Component{})
	for _, p := range c.Network().Programs {
		out = append(out, p.Component)
	}
	return out
}

// Resources gives the resources of the named components that keep accepts, on all hosts in the run's scope.
func (c *Model) Resources(names []string, keep func(resource.Resource) bool) ([]resource.Resource, error) {
	return c.ResourcesOn(c.InScope(c.Inventory.Hosts), names, keep)
}

// ResourcesOn is Resources for the given hosts, whatever their scope.
func (c *Model) ResourcesOn(hosts []inventory.Host, names []string, keep func(resource.Resource) bool) ([]resource.Resource, error) {
	kept, errs := make([][]resource.Resource, len(hosts)), make([]error, len(hosts))
	_ = fanout.Compute(hosts, func(i int, h inventory.Host) error {
		kept[i], errs[i] = c.onHost(h, names, keep)
		return nil
	})
	for _, err := range errs {
		if err != nil {
			return nil, err // one host's is enough: it is mostly the same for all
		}
	}
	return slices.Concat(kept...), nil
}

func (c *Model) onHost(h inventory.Host, names []string, keep func(resource.Resource) bool) ([]resource.Resource, error) {
	var out []resource.Resource
	n := c.Node(h)
	for _, comp := range c.componentsOf(h) {
		if len(names) > 0 && !slices.Contains(names, comp.Name()) {
			continue
		}
		rs, err := c.of(comp, n)
		if err != nil {
			return nil, err
		}
		for _, r := range rs {
			if keep(r) {
				out = append(out, r)
			}
		}
	}
	return out, nil
}

// Units are the names of the units that a host of the cluster runs, with suffix.
func Units(c *Model, h inventory.Host) []string {
	var out []string
	for _, r := range c.owned(h) {
		if r.Key().Kind == resource.KindUnit {
			out = append(out, r.Key().Name)
		}
	}
	return out
}

// of gives a component's resources on a node; those of the runtime include the images.
func (c *Model) of(comp components.Component, n components.Node) ([]resource.Resource, error) {
	key := owner{n.Host.Name, comp.Name()}
	if rs, ok := c.made.get(key); ok {
		return rs, nil
	}
	if c.Release.Former != nil && !release.Emulates(comp.Name()) {
		n.Release, n.Binaries = *c.Release.Former, c.FormerPrograms.For(n.Facts.Arch)
	}
	if FollowsPool(comp.Name()) {
		var err error
		if n, err = c.inPoolVersion(n); err != nil {
			return nil, err
		}
	}
	rs, err := comp.Resources(n)
	if err != nil {
		return nil, fmt.Errorf("%s on %s: %w", comp.Name(), n.Host.Name, err)
	}
	rs = slices.Insert(rs, 0, adoption.Masks(n.Host.Name, comp.Name(), c.Adoption.Host(n.Host.Name).Masks)...)
	if n.Reversible {
		rs = adoption.Open(n.Host.Name, comp.Name(), rs)
	} else if comp.Name() == "containerd" {
		imgs, err := containerd.Images(n, c.images(n.Host)...)
		if err != nil {
			return nil, fmt.Errorf("images on %s: %w", n.Host.Name, err)
		}
		rs = append(rs, imgs...)
	}
	if slices.ContainsFunc(rs, func(r resource.Resource) bool { return spec.IsClusterUnit(r.Key().Name) }) {
		rs = hostconfig.Of(n).Attach(rs)
	}
	c.made.put(key, rs)
	return rs, nil
}

// ImagesOfUntouched are images for pods on nodes that otherwise stay as they are, with their archives.
func (c *Model) ImagesOfUntouched() ([]resource.Resource, error) {
	nodes := slices.DeleteFunc(slices.Clone(c.Inventory.Hosts), func(h inventory.Host) bool {
		return c.Hosts[h.Name].Scope != Untouched || !c.IsNode(h.Name)
	})
	return c.ResourcesOn(nodes, []string{"containerd"}, func(r resource.Resource) bool {
		k := r.Key()
		return k.Kind == resource.KindImage || k.Kind == resource.KindArtifact && strings.HasPrefix(k.Name, containerd.ImageDir)
	})
}

// OurAddons are the add-ons without those that others have installed.
func (c *Model) OurAddons() []addon.Addon {
	all := c.Addons
	if c.Rendered != nil {
		all = c.Rendered
	}
	return slices.DeleteFunc(slices.Clone(all), func(a addon.Addon) bool { return slices.Contains(c.Foreign, a.Title) })
}

// images are the artifacts of those that a host holds: its pods may be any.
func (c *Model) images(h inventory.Host) []string {
	out := []string{"pause-image"}
	for _, a := range c.OurAddons() {
		for _, name := range a.Images {
			if (h.Role == inventory.ControlPlane || !a.Planes) && !slices.Contains(out, name) {
				out = append(out, name)
			}
		}
	}
	return out
}

// InstallSize is the bytes that a host receives from its bundle, at most.
func InstallSize(c *Model) int64 {
	var most int64
	images := c.images(inventory.Host{Role: inventory.ControlPlane})
	for _, binaries := range c.Programs {
		var n int64
		for name, b := range binaries {
			disabled := slices.ContainsFunc(optional.All(), func(o optional.Component) bool { return o.Name == name && !o.Enabled(c.Spec) })
			if disabled || b.Reference != "" && !slices.Contains(images, name) {
				continue
			}
			n += b.Size
		}
		most = max(most, n)
	}
	return most
}

// Installed returns by host how many of InstallSize's bytes are there already.
func Installed(c *Model, facts resource.Facts) map[string]int64 {
	sizes := map[string]int64{}
	for _, binaries := range c.Programs {
		for _, b := range binaries {
			sizes[b.SHA256] = b.Size
		}
	}
	out := map[string]int64{}
	for k, f := range facts {
		if k.Kind == resource.KindArtifact {
			sum, _, _ := strings.Cut(f.Digest, " ")
			out[k.Host] += sizes[sum]
		}
	}
	return out
}

// Everything keeps all resources.
func Everything(resource.Resource) bool { return true }
