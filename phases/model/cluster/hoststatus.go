package cluster

import (
	"maps"
	"slices"
	"time"

	"clusterctl/components"
	"clusterctl/provision/inventory"
)

// HostStatus is the condition of one host, and its part in the run. The zero value is a host that was not probed.
type HostStatus struct {
	Condition  HostCondition
	Evidence   error  // why the host is unreachable, isolated or not ready
	Witness    string // another host that can connect to this unreachable one
	Scope      Scope
	Transition Transition
	EtcdData   EtcdData

	Facts    *components.HostFacts // nil unless the host has sent a report
	Hostname string                // as the kernel reports it
	Pinning  string                // how the running kubelet pins pods to CPUs and memory

	Zone      string    // the topology label of its Node
	NodeSince time.Time // when NodeReady last changed

	EtcdHidden     bool // the file system for etcd's data is not mounted, or another one covers the data
	OtherEtcd      bool // see Model.HasOtherEtcd
	Superseded     bool // the host was removed or leaves, and has the data of an etcd cluster that a restore has replaced
	OnTrial        bool // see Model.OnTrial
	Registered     bool // the API has a Node with the host's name
	NodeReady      bool // the API reports the node as Ready
	Unschedulable  bool // the node is unreachable, not Ready, or cordoned by a user
	NetworkPending bool // the host lacks the CNI configuration, so its node has never been Ready
	OtherNetwork   bool // the host has only other CNI configurations, such as podman's, which containerd would use for pods
	RunsAgent      bool // the DaemonSet of a CNI other than flannel is installed and must be ready on this node
	StaleNode      bool // the Node object belongs to a machine that no longer exists
	StaleBridge    bool // the pod bridge needs repair
	BridgeFirst    bool // that repair depends on no other change of the host
}

// Scope says whether a run changes a host.
type Scope uint8

// Values of Scope.
const (
	Included  Scope = iota
	Untouched       // the user left the host out; its pods still count, and it receives their images
	Excluded        // the run continues as if the host were down
)

// Transition is a change of role that a host of the spec has yet to complete.
type Transition uint8

// Values of Transition.
const (
	NoTransition  Transition = iota
	Demoted                  // a worker still has the files of a control-plane host, so it is cleaned up first
	RetiresMember            // a control-plane host still has an etcd member, but etcd has moved to dedicated hosts
)

// EtcdData says whether a host has an etcd data directory.
type EtcdData uint8

// Values of EtcdData.
const (
	DataUnknown EtcdData = iota
	NoData
	HasData
)

// InScope reports whether the run may change the host.
func (s HostStatus) InScope() bool { return s.Scope == Included }

// Online reports whether the run may connect to the host now.
func (s HostStatus) Online() bool { return s.InScope() && !s.Condition.Absent() }

// Down reports whether the run treats the host as down. The pods of an untouched host still count.
func (s HostStatus) Down() bool { return s.Scope == Excluded || s.Condition.Absent() }

// Excluding returns the model of a run that continues without the named hosts.
func (c *Model) Excluding(names ...string) *Model {
	next := *c
	next.Hosts = make(map[string]HostStatus, len(c.Hosts))
	maps.Copy(next.Hosts, c.Hosts)
	for _, name := range names {
		next.update(name, func(s *HostStatus) { s.Scope = Excluded })
	}
	return &next
}

func (c *Model) update(name string, change func(*HostStatus)) {
	s := c.Hosts[name]
	change(&s)
	c.Hosts[name] = s
}

// Where returns the hosts whose status satisfies a condition.
func (c *Model) Where(hosts []inventory.Host, holds func(HostStatus) bool) []inventory.Host {
	return slices.DeleteFunc(slices.Clone(hosts), func(h inventory.Host) bool { return !holds(c.Hosts[h.Name]) })
}

// InScope returns the hosts that the run plans for. These include hosts that do not exist yet.
func (c *Model) InScope(hosts []inventory.Host) []inventory.Host {
	return c.Where(hosts, HostStatus.InScope)
}

// Online returns the hosts that the run may connect to now.
func (c *Model) Online(hosts []inventory.Host) []inventory.Host {
	return c.Where(hosts, HostStatus.Online)
}

// Nodes returns the online hosts that run a kubelet.
func (c *Model) Nodes() []inventory.Host { return c.Online(c.Inventory.Nodes()) }

// Planes returns the online control-plane hosts.
func (c *Model) Planes() []inventory.Host { return c.Online(c.Inventory.ControlPlanes()) }

// EtcdHosts returns the online hosts that the spec runs etcd on.
func (c *Model) EtcdHosts() []inventory.Host { return c.Online(c.Inventory.Members()) }
