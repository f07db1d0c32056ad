// Package cluster is all that plans are made from, as values: what is wanted, what was seen, and what this run was
// asked for. Nothing in it reaches a host.
package cluster

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"clusterctl/components"
	"clusterctl/components/addon"
	"clusterctl/components/balancer"
	"clusterctl/components/cloudcontroller"
	"clusterctl/components/cni"
	"clusterctl/components/containerd"
	"clusterctl/components/etcd"
	"clusterctl/components/kubernetes"
	"clusterctl/components/linux"
	"clusterctl/components/network"
	"clusterctl/components/release"
	"clusterctl/components/renewal"
	"clusterctl/components/resource"
	"clusterctl/components/vip"
	"clusterctl/phases/etcdapi"
	"clusterctl/phases/state"
	"clusterctl/pki"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// Cluster is all that plans are made from. It is a value: nothing in it reaches a host.
type Cluster struct {
	Wanted
	Seen
	Asked

	made *made // what components gave already, in a value that lives for one plan
}

// Wanted is what the cluster shall be.
type Wanted struct {
	Spec           *spec.Cluster
	Inventory      inventory.Inventory
	Release        release.Release
	Format         release.Format
	Secrets        *pki.Secrets
	Identity       components.Identity
	Programs       components.Programs // of the release
	FormerPrograms components.Programs // of Release.Former
	CloudObjects   []resource.Resource // those of the spec's file with a cloud controller
	Addons         []addon.Addon       // what runs as pods and comes with the cluster, in the order of need
	Restore        *Restore            // a backup that takes the place of etcd's data; nil: none
	Texts          components.Texts    // what the spec needs and does not hold; where nothing is installed those of an external etcd
}

// Seen is what hosts, etcd and the API said, and what the state knows of the last run. Maps are by host.
type Seen struct {
	Facts     map[string]components.HostFacts // a host that is missing is taken for a plain machine
	Running   Versions                        // what runs on the hosts that were asked
	Emulating Versions                        // of what runs, the minor versions that are emulated
	Pinning   map[string]string               // how the running kubelet pins pods to processors and memory
	Services  string                          // address range that running API servers give services; empty: none runs
	Pods      string                          // likewise, that controller managers give pods
	NodeMask  int                             // the longest that running controller managers give a node; 0: none runs
	Issuers   []string                        // of the tokens that running API servers issue
	Domain    string                          // DNS domain in the tokens of running API servers; empty: none runs
	Enforced  bool                            // a host's NetworkPolicy unit enforces policies, or would if it were running
	Closed    map[string]bool                 // hosts that take no pods: unreachable, not Ready, or cordoned by a person
	Offline   map[string]bool                 // hosts that lack the pod network's configuration: their nodes were never Ready
	Blank     map[string]bool                 // hosts where a member may be and that hold no data of etcd
	Stored    map[string]bool                 // of them those that were seen to hold some
	Retired   map[string]bool                 // control planes that have something of a member, and etcd is elsewhere now
	Leader    string                          // etcd's, where it was asked; it is restarted last
	Expired   bool                            // certificates of etcd's members have ended: they refuse each other
	Members   etcdapi.Members                 // etcd's member list; nil: it was not seen
	Ran       bool                            // etcd had a quorum once
	Before    inventory.Inventory             // hosts as the last run knew them
	Leaving   []Leaver                        // hosts that are in the cluster and not in the spec
	Recast    []Recast                        // hosts of the spec that had another role
	Obsolete  []resource.NoObject             // objects that this program made and that the spec does not ask for any more
	Rendered  []addon.Addon                   // Addons with the hooks and objects of their Helm releases; nil: there is no release
	Remnants  []resource.Resource             // removes optional components that the spec no longer asks for
	Foreign   []string                        // add-ons that others have installed, and that stay as they are
	Demoted   []string                        // workers that have what they had as control planes: they are emptied first
	Remade    []string                        // hosts whose node object is of a machine that is gone
	Bridges   []string                        // hosts whose pod bridge needs repair
	Unfounded bool                            // etcd never started: nowhere is a member or its data
	Unknown   []string                        // hosts out of the spec of which nobody knows whether they founded etcd's cluster
	Begun     state.Restore                   // a restore that has not ended: some hosts may have its data; zero: there is none

	RestoredAt time.Time // see state.Identity
}

// Asked is what this run was asked for beside the spec.
type Asked struct {
	Replacing string          // a host whose member is replaced
	Forced    bool            // also where it is alive
	Ends      bool            // the whole cluster is removed
	Untouched map[string]bool // hosts that stay as they are; their pods count, and get images
	Purge     bool            // data that the spec does not ask for any more is deleted: of hosts that leave, and objects that hold some
}

// made keeps the resources of components: several phases look at the same ones.
type made struct {
	mu      sync.Mutex
	byOwner map[owner][]resource.Resource
	written components.Written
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
func (c *Cluster) Remembering() *Cluster {
	next := *c
	next.made = &made{byOwner: map[owner][]resource.Resource{}}
	return &next
}

// plainHost is what a machine is taken for before it was asked.
var plainHost = components.HostFacts{CgroupV2: true, SysResource: true, ResolvConf: "/etc/resolv.conf"}

// Node is what components may look at for one host.
func (c *Cluster) Node(h inventory.Host) components.Node {
	facts, ok := c.Facts[h.Name]
	if !ok {
		facts = plainHost
	}
	n := components.Node{
		Spec: c.Spec, Inventory: c.Inventory, Host: h, Facts: facts, Release: c.Release,
		Secrets: c.Secrets, Identity: c.Identity, Binaries: c.Programs.For(facts.Arch), EtcdStart: c.etcdStart(h), Emulated: c.Release.Emulated(),
		Texts: c.Texts, Format: c.Format,
	}
	n.Leaving = c.leavingHosts()
	if c.made != nil {
		n.Written = &c.made.written
	}
	return n
}

// Known is the inventory with the hosts that leave.
func (c *Cluster) Known() inventory.Inventory {
	out := c.Inventory
	out.Hosts = slices.Clone(out.Hosts)
	for _, l := range c.Leaving {
		out.Hosts = append(out.Hosts, l.Host)
	}
	return out
}

// Reachable gives the hosts without those that cannot be reached in this run. What the others are
// told of the cluster stays whole.
func (c *Cluster) Reachable(skip map[string]bool) []inventory.Host {
	return slices.DeleteFunc(slices.Clone(c.Inventory.Hosts), func(h inventory.Host) bool { return skip[h.Name] })
}

// Nodes is Reachable for what only nodes have.
func (c *Cluster) Nodes(skip map[string]bool) []inventory.Host {
	return slices.DeleteFunc(c.Inventory.Nodes(), func(h inventory.Host) bool { return skip[h.Name] })
}

// Network is the cluster's pod network.
func (w Wanted) Network() network.Network { return network.Of(w.Spec.Spec.Network) }

// componentsOf lists what runs on a host, in the order in which it is put there.
func (c *Cluster) componentsOf(h inventory.Host) []components.Component {
	out := []components.Component{linux.Component{}}
	if _, stays := c.Inventory.Get(h.Name); c.Inventory.RunsEtcd(h) || !stays && h.Role != inventory.Worker {
		out = append(out, etcd.Component{})
	}
	if h.Role == inventory.Etcd {
		return append(out, renewal.Component{})
	}
	if h.Role == inventory.ControlPlane {
		out = append(out, kubernetes.APIServer{}, kubernetes.ControllerManager{}, kubernetes.Scheduler{}, cloudcontroller.AWS{})
		if c.Spec.VirtualIP().IsValid() {
			out = append(out, vip.Component{})
		}
	}
	out = append(out, containerd.Component{}, cni.Component{}, balancer.Component{}, kubernetes.Kubectl{}, kubernetes.Kubelet{}, kubernetes.Proxy{}, renewal.Component{})
	for _, p := range c.Network().Programs {
		out = append(out, p.Component)
	}
	return out
}

// Resources gives the resources of the named components on all hosts that keep accepts.
func (c *Cluster) Resources(skip map[string]bool, names []string, keep func(resource.Resource) bool) ([]resource.Resource, error) {
	hosts := c.Reachable(skip)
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

func (c *Cluster) onHost(h inventory.Host, names []string, keep func(resource.Resource) bool) ([]resource.Resource, error) {
	var out []resource.Resource
	n := c.Node(h)
	for _, comp := range c.componentsOf(h) {
		if !wanted(c.Spec, comp.Name(), names) {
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
func Units(c *Cluster, h inventory.Host) []string {
	var out []string
	for _, r := range c.owned(h) {
		if r.Key().Kind == resource.KindUnit {
			out = append(out, r.Key().Name)
		}
	}
	return out
}

// of gives a component's resources on a node; those of the runtime include the images.
func (c *Cluster) of(comp components.Component, n components.Node) ([]resource.Resource, error) {
	key := owner{n.Host.Name, comp.Name()}
	if rs, ok := c.made.get(key); ok {
		return rs, nil
	}
	if c.Release.Former != nil && !release.Emulates(comp.Name()) {
		n.Release, n.Binaries = *c.Release.Former, c.FormerPrograms.For(n.Facts.Arch)
	}
	rs, err := comp.Resources(n)
	if err != nil {
		return nil, fmt.Errorf("%s on %s: %w", comp.Name(), n.Host.Name, err)
	}
	if comp.Name() == "containerd" {
		imgs, err := containerd.Images(n, c.images(n.Host)...)
		if err != nil {
			return nil, fmt.Errorf("images on %s: %w", n.Host.Name, err)
		}
		rs = append(rs, imgs...)
	}
	c.made.put(key, rs)
	return rs, nil
}

// ImagesOfUntouched are images for pods on nodes that otherwise stay as they are, with their archives.
func (c *Cluster) ImagesOfUntouched() ([]resource.Resource, error) {
	others := map[string]bool{}
	for _, h := range c.Inventory.Hosts {
		others[h.Name] = !c.Untouched[h.Name] || !c.IsNode(h.Name)
	}
	return c.Resources(others, []string{"containerd"}, func(r resource.Resource) bool {
		k := r.Key()
		return k.Kind == resource.KindImage || k.Kind == resource.KindArtifact && strings.HasPrefix(k.Name, containerd.ImageDir)
	})
}

// OurAddons are the add-ons without those that others have installed.
func (c *Cluster) OurAddons() []addon.Addon {
	all := c.Addons
	if c.Rendered != nil {
		all = c.Rendered
	}
	return slices.DeleteFunc(slices.Clone(all), func(a addon.Addon) bool { return slices.Contains(c.Foreign, a.Title) })
}

// images are the artifacts of those that a host holds: its pods may be any.
func (c *Cluster) images(h inventory.Host) []string {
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

// wanted tells whether a component is asked for (no names: all) and part of this spec.
func wanted(s *spec.Cluster, name string, names []string) bool {
	if name == cloudcontroller.AWSName && !s.Spec.Provider.OwnCloudController() {
		return false
	}
	return len(names) == 0 || slices.Contains(names, name)
}

// InstallSize is the bytes that a host receives from its bundle, at most.
func InstallSize(c *Cluster) int64 {
	var most int64
	images := c.images(inventory.Host{Role: inventory.ControlPlane})
	for _, binaries := range c.Programs {
		var n int64
		for name, b := range binaries {
			if b.Reference != "" && !slices.Contains(images, name) || name == cloudcontroller.AWSName && !c.Spec.Spec.Provider.OwnCloudController() {
				continue
			}
			n += b.Size
		}
		most = max(most, n)
	}
	return most
}

// Installed returns by host how many of InstallSize's bytes are there already.
func Installed(c *Cluster, facts resource.Facts) map[string]int64 {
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
