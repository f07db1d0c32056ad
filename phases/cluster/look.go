package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/components"
	"clusterctl/components/addon"
	"clusterctl/components/resource"
	"clusterctl/phases/kube"
	"clusterctl/phases/observe"
	"clusterctl/provision/inventory"
)

// ToObserve returns the hosts that can be asked: those of the spec without absent, and those that leave.
func (c *Cluster) ToObserve(absent map[string]bool) []inventory.Host {
	out := c.Reachable(absent)
	for _, l := range c.Leaving {
		if l.Host.SSH.Address != "" {
			out = append(out, l.Host)
		}
	}
	return out
}

// DataOf asks every host where a member of etcd may be whether it holds its data, control planes without one for all
// that a former one may have left, and workers for the key of a control plane.
func DataOf(c *Cluster) []resource.Resource {
	var out []resource.Resource
	for _, h := range c.Known().MayHoldEtcd() {
		_, stays := c.Inventory.Get(h.Name)
		if stays && !c.Inventory.RunsEtcd(h) && !c.Inventory.ExternalEtcd {
			out = append(out, leftOf(h)...)
			continue
		}
		out = append(out, resource.Aside{Host: h.Name})
	}
	for _, h := range c.Inventory.Workers() {
		out = append(out, planeKey(h.Name))
	}
	return out
}

// planeKey signs tokens of service accounts: only control planes have it.
func planeKey(host string) resource.NoFile {
	return resource.NoFile{Host: host, Path: components.ServiceKeyPath}
}

// demote finds the workers that were control planes and left the cluster while they were unreachable. Nothing stays of what
// they have, nor their node objects.
func (c *Cluster) demote(facts resource.Facts, reports map[string]observe.Report) {
	c.Demoted = nil
	for _, h := range c.Inventory.Workers() {
		key, whose := facts[planeKey(h.Name).Key()], reports[h.Name].Owner(c.Node(h).Claim())
		if !key.Exists || key == resource.Gone() || whose != observe.Ours {
			continue // a control plane of others is for preflight to refuse
		}
		c.Demoted = append(c.Demoted, h.Name)
		delete(c.Running, h.Name)
		node := resource.Node{Host: h.Name}.Key()
		if !facts[node].Exists {
			facts[resource.NoNode{Name: h.Name}.Key()] = resource.Gone()
		}
		if !facts[resource.Scheduling{Host: h.Name}.Key()].Active {
			facts[resource.NoPods{Node: h.Name}.Key()] = resource.Gone()
		}
		delete(facts, node)
		emptied(facts, h.Name)
		facts[resource.Vacant{Host: h.Name}.Key()] = resource.Present("the host changes from control plane to worker")
	}
}

// emptied drops the facts of what a host was, which takes along all but kernel modules.
func emptied(facts resource.Facts, host string) {
	maps.DeleteFunc(facts, func(k resource.Key, _ resource.Fact) bool { return k.Host == host && k.Kind != resource.KindModule })
}

// Runs tells whether a unit runs on any control plane or host of etcd.
func Runs(c *Cluster, facts resource.Facts, unit string) bool {
	return slices.ContainsFunc(c.Inventory.MayHoldEtcd(), func(h inventory.Host) bool {
		return facts[resource.Key{Host: h.Name, Kind: resource.KindUnit, Name: unit}].Active
	})
}

// Learn takes what was seen into the cluster: who leaves, who has no pod network yet, and which facts are none.
func (c *Cluster) Learn(out Observed) {
	c.spared(out.Reports)
	c.learnFormat(out.Reports)
	known := c.Known()
	var strangers []inventory.Host
	for _, m := range c.Members {
		if _, ok := known.Get(m.Name); !ok && !slices.ContainsFunc(known.Hosts, func(h inventory.Host) bool { return m.Name == "" && PeerURL(h) == m.PeerURL }) {
			strangers = append(strangers, memberHost(m.Name, m.ID, m.PeerURL))
		}
	}
	names := map[string]bool{}
	for _, h := range known.Hosts {
		names[h.Name] = true
	}
	for k, fact := range out.Facts {
		if k.Kind == resource.KindNoNode && !names[k.Name] && fact != resource.Gone() {
			strangers = append(strangers, inventory.Host{Name: k.Name, Role: inventory.Worker})
		}
	}
	c.Obsolete = obsolete(out.Facts)
	c.Remnants = c.remnants(out.Facts)
	c.Foreign = nil
	for _, a := range c.Addons {
		if a.Yields && slices.ContainsFunc(a.Objects, func(r resource.Resource) bool { return out.Facts[r.Key()].Foreign }) {
			c.Foreign = append(c.Foreign, a.Title)
		}
	}
	c.Remade = c.remade(out.Facts)
	c.lookForData(out.Facts)
	c.found(out)
	slices.SortFunc(strangers, func(a, b inventory.Host) int {
		return slices.Compare([]string{string(a.Role), a.Name}, []string{string(b.Role), b.Name})
	})
	c.Leaving = append(c.Leaving, Leavers(c.Inventory, strangers)...)
	for i, l := range c.Leaving {
		m, ok := c.Members.Find(l.Host.Name, PeerURL(l.Host))
		c.Leaving[i].Away = l.Host.SSH.Address == "" || out.Away[l.Host.Name] != nil
		c.Leaving[i].First = l.First || ok && !m.Alive
	}
	if c.Restore != nil { // what is at their addresses now is another machine
		c.Leaving = slices.DeleteFunc(c.Leaving, func(l Leaver) bool { return l.First })
	}
	for name := range c.Taken() {
		emptied(out.Facts, name)
	}
	c.demote(out.Facts, out.Reports)
	c.unregistered(out.Facts)
	c.startupDrift(out)
	c.Offline = map[string]bool{}
	for name := range out.Reports { // of a host that is no node nobody asks
		c.Offline[name] = !out.Facts[resource.Key{Host: name, Kind: resource.KindFile, Name: c.Network().ConfigPath}].Exists
	}
	c.Closed = map[string]bool{}
	for _, h := range c.Inventory.Nodes() {
		node := out.Facts[resource.Scheduling{Host: h.Name}.Key()]
		c.Closed[h.Name] = out.Errors[h.Name] != nil || node.Exists && !node.Active
	}
	if m, ok := c.Members.Find(c.Replacing, ""); c.Members != nil && (!ok || !m.Voter || m.Alive && !c.Forced) {
		c.Replacing = "" // its entry is gone already, or nothing is wrong with it
	}
	for k, v := range c.memberFacts() {
		out.Facts[k] = v
	}
}

// obsolete are the objects that must go, in order: none needs one that went before it to be let go of.
func obsolete(facts resource.Facts) []resource.NoObject {
	var out []resource.NoObject
	for k, fact := range facts {
		if k.Kind == resource.KindNoObject && fact != resource.Gone() {
			out = append(out, resource.NoObject{Name: k.Name, Data: fact.Data})
		}
	}
	withVolumes(out)
	slices.SortFunc(out, func(a, b resource.NoObject) int {
		return cmp.Or(cmp.Compare(removalRank(a), removalRank(b)), cmp.Compare(a.Name, b.Name))
	})
	return out
}

// withVolumes keeps together what makes volumes and deletes them: while its StorageClass has some, all of it holds their data.
func withVolumes(gone []resource.NoObject) {
	if len(gone) == 0 {
		return
	}
	ofVolumes, _ := addon.OfVolumes() // where it cannot be read, nothing was applied either
	data, class := "", ""
	for _, o := range gone {
		if kind, _, name := o.Object(); ofVolumes[o.Name] && kind.Kind == "StorageClass" {
			data, class = o.Data, name
		}
	}
	for i, o := range gone {
		if ofVolumes[o.Name] {
			gone[i].Data, gone[i].Class = data, class
		}
	}
}

// removalRank: a custom object may need its controller to go, any object those that answer for webhooks and further
// APIs; a claim is held by pods, and a volume by its claim; definitions and namespaces take along what is in them; what deletes
// volumes is the last, its rights behind it.
func removalRank(o resource.NoObject) int {
	kind, _, _ := o.Object()
	switch {
	case o.IsRelease(): // its delete hooks need its objects
		return -1
	case o.Class != "" && kind.Kind == "Deployment":
		return 5
	case o.Class != "":
		return 6
	case slices.Contains([]string{"CustomResourceDefinition", "Namespace", "PersistentVolume"}, kind.Kind):
		return 4
	case kind.Kind == "PersistentVolumeClaim":
		return 3
	case kind.Group == "admissionregistration.k8s.io" || kind.Group == "apiregistration.k8s.io":
		return 1
	case strings.Contains(kind.Group, ".") && !strings.HasSuffix(kind.Group, ".k8s.io"):
		return 0
	}
	return 2
}

// unregistered marks kubelets that run without a node object. Where the API was not asked, nodes are unknown.
func (c *Cluster) unregistered(facts resource.Facts) {
	for _, h := range c.Inventory.Hosts {
		kubelet := resource.Key{Host: h.Name, Kind: resource.KindUnit, Name: "kubelet.service"}
		if _, there := facts[resource.Node{Host: h.Name}.Key()]; !there && facts[kubelet].Active {
			fact := facts[kubelet]
			fact.Drift = resource.Unregistered
			facts[kubelet] = fact
		}
	}
}

// remade are the hosts whose node object is of a machine that is gone: what tells machines apart on a node
// can be set once only.
func (c *Cluster) remade(facts resource.Facts) []string {
	var out []string
	for _, h := range c.Inventory.Hosts {
		if facts[resource.Node{Host: h.Name}.Key()].Detail == resource.OtherMachine {
			out = append(out, h.Name)
		}
	}
	return out
}

// memberHost is a host of which only its entry in the member list is known.
func memberHost(name string, id uint64, peerURL string) inventory.Host {
	h := inventory.Host{Name: name, Role: inventory.ControlPlane}
	if name == "" {
		h.Name = fmt.Sprintf("member-%x", id)
	}
	if u, err := url.Parse(peerURL); err == nil {
		h.Address, _ = netip.ParseAddr(u.Hostname()) // a name is none: such a host is found by its own
	}
	return h
}

// Taken are the hosts of the spec that take the address of one that leaves, which is still on the machine there.
func (c *Cluster) Taken() map[string]bool {
	out := map[string]bool{}
	for _, l := range c.Leaving {
		for _, h := range c.Inventory.Hosts {
			if l.First && !l.Away && takes(h, l.Host) {
				out[h.Name] = true
			}
		}
	}
	return out
}

// Observed is what all hosts and the API said.
type Observed struct {
	Facts   resource.Facts
	Reports map[string]observe.Report
	Errors  map[string]error // hosts that could not be asked
	Away    map[string]error // likewise those that leave the cluster; one that only lets nobody in from here is in Errors
	Nodes   *corev1.NodeList // nil if the API was not queried, or no kubelet runs
	Dead    []kube.Webhook   // admission webhooks that refuse what runs do, since nobody answers for them

	APIError  error // why API objects are unknown
	EtcdError error // why the etcd member list is unknown
	EtcdDown  bool  // etcd has no quorum
}
