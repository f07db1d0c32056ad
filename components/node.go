// Package components says what runs on a host: each component turns a Node into the resources
// it needs. Everything here is pure: no I/O, no clock, no randomness.
package components

import (
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Where things are on every host.
const (
	InstallDir    = "/opt/clusterctl"
	LinkDir       = "/usr/local/bin"
	CNIBinDir     = "/opt/cni/bin"
	CNIConfDir    = "/etc/cni/net.d"
	KubernetesDir = "/etc/kubernetes"
	PKIDir        = "/etc/kubernetes/pki"
	UnitDir       = "/etc/systemd/system"
	EtcdDataDir   = "/var/lib/etcd"
	EtcdMemberDir = EtcdDataDir + "/member"
	StampDir      = "/var/lib/clusterctl"
	IdentityPath  = "/var/lib/clusterctl/identity.json"
)

// Ports that the components listen on.
const (
	APIServerPort          = 6443
	BalancerPort           = 7443
	BalancerHealthPort     = 7444
	EtcdBalancerPort       = 7445
	EtcdBalancerHealthPort = 7446
	EtcdClientPort         = 2379
	EtcdPeerPort           = 2380
	EtcdMetricsPort        = 2381
	KubeletPort            = 10250
	KubeletHealthPort      = 10248
	KubeProxyHealthPort    = 10256
	KubeProxyMetricsPort   = 10249
	ControllerManagerPort  = 10257
	CloudControllerPort    = 10258
	SchedulerPort          = 10259
	VXLANPort              = 8472
	DNSPort                = 53
	FlannelHealthPort      = 10241
	PoliciesHealthPort     = 10242
	DNSCacheHealthPort     = 10243
	DNSCacheReadyPort      = 10244
	TransferPort           = 10245
	MetalLBGossipPort      = 7946
	MetalLBHealthPort      = 17472
)

// Component turns a node into the resources that must be there.
type Component interface {
	Name() string
	// Resources gives what the node needs, in the order in which it is put there.
	Resources(n Node) ([]resource.Resource, error)
}

// Binary is one artifact of the bundle: an executable or an image archive.
type Binary struct {
	Name, Version string
	SHA256        string
	Size          int64
	Reference     string // images: full name
	ImageDigest   string // images: digest of the manifest
	Publisher     string // the repository of the release that it was pulled from by default, or ""
	Open          func() (io.ReadCloser, error)
}

// Programs are the artifacts of bundles, by architecture as Go names it, and by name.
type Programs map[string]map[string]Binary

// For returns the artifacts for hosts of an architecture. Of a host that was not asked yet it is taken to be the first
// by name; where its own turns out to have no bundle, preflight says so.
func (p Programs) For(arch string) map[string]Binary {
	if own, ok := p[arch]; ok || len(p) == 0 {
		return own
	}
	return p[slices.Min(slices.Collect(maps.Keys(p)))]
}

// HostFacts is what a component's settings depend on, as the host reported it.
type HostFacts struct {
	Arch        string   `json:"arch"` // of the processor, as Go names it; empty: not known
	CgroupV2    bool     `json:"cgroupV2"`
	SysResource bool     `json:"sysResource"`          // CAP_SYS_RESOURCE is there
	Container   bool     `json:"container"`            // the host is itself a container
	ResolvConf  string   `json:"resolvConf"`           // file with real name servers; never a loopback stub
	WebProxy    bool     `json:"webProxy"`             // systemd gives one to all services
	NoProxy     string   `json:"noProxy"`              // what that is not asked for
	Registries  []string `json:"registries,omitempty"` // directories with settings that a spec had for registries, this one or an earlier one

	MissingTools   []string `json:"missingTools,omitempty"`   // netfilter tools of which the host has no usable copy
	LinkedTools    []string `json:"linkedTools,omitempty"`    // commands that are links to the bundle's netfilter tools
	Firewalld      bool     `json:"firewalld,omitempty"`      // firewalld 0.9 or newer is running
	NetworkManager bool     `json:"networkManager,omitempty"` // NetworkManager is running
	Networkd       bool     `json:"networkd,omitempty"`       // systemd-networkd is running
	UFW            bool     `json:"ufw,omitempty"`            // ufw is enabled

	SELinuxTools    bool `json:"selinuxTools,omitempty"`    // SELinux is enabled, and the host can load a module and label files
	ContainerPolicy bool `json:"containerPolicy,omitempty"` // the SELinux policy has domains for a runtime and its containers

	FirewalldZones []FirewalldZone `json:"firewalldZones,omitempty"` // of a running firewalld

	IPv6MTUs map[netip.Addr]int `json:"ipv6MTUs,omitempty"` // for each IPv6 address, the MTU of its interface

	Originals     []resource.Original `json:"-"` // of what the host settings have changed, under this spec or an earlier one
	RebootPending bool                `json:"-"` // a change of the host settings waits for a reboot
	Unconfirmed   bool                `json:"-"` // the host has a resource.TrialRecord

	NameServers []string            `json:"-"` // that a new pod gets from ResolvConf
	DNSPods     map[string][]string `json:"-"` // the name servers of each pod of cluster DNS on the host
}

// FirewalldZone is a zone of the host's firewalld.
type FirewalldZone struct {
	Name, Target        string
	Default             bool
	Interfaces, Sources []string
	Allowed             []string // services and ports
}

// Closed reports whether the zone's target denies traffic explicitly, as in the zones "drop" and "block".
func (z FirewalldZone) Closed() bool {
	return z.Target == "DROP" || strings.Contains(z.Target, "REJECT")
}

// HasInterfaces reports whether the zone gets the traffic of a network interface. The default zone gets all unassigned ones.
func (z FirewalldZone) HasInterfaces() bool { return z.Default || len(z.Interfaces) > 0 }

// Active reports whether the zone gets any traffic.
func (z FirewalldZone) Active() bool { return z.HasInterfaces() || len(z.Sources) > 0 }

// EvictionPercent is the free part of its images' file system below which a kubelet reports DiskPressure and takes no pods:
// upstream's default (kubelet.config.k8s.io/v1beta1, evictionHard on Linux), and in a container, whose disk is that of the machine
// around it, what is needed to go on.
func (f HostFacts) EvictionPercent() int64 {
	if f.Container {
		return 1
	}
	return 15
}

// Node is all that a component may look at.
type Node struct {
	Spec      *spec.Cluster
	Inventory inventory.Inventory
	Leaving   []inventory.Host // still in the cluster, but no longer in Inventory
	Host      inventory.Host
	Facts     HostFacts
	Release   release.Release
	Format    release.Format // lists the defaults that the cluster lacks
	Secrets   *pki.Secrets
	Identity  Identity
	EtcdStart EtcdStart // zero: the node's member founds the cluster with those of the identity
	Binaries  map[string]Binary
	Emulated  string // minor version that the control plane behaves as, such as 1.36; empty: its own
	Texts     Texts  // where nothing will be installed those of an external etcd

	Reversible bool // the cluster was adopted from kubeadm and can still return to it
}

// Texts are what the spec needs and does not hold: files beside it, and passwords in the environment.
type Texts map[spec.Elsewhere][]byte

// File returns the content of a file that the spec names.
func (t Texts) File(path string) []byte { return t[spec.Elsewhere{Path: path}] }

// Identity is the etcd cluster that members may form or join, decided once before the first
// member starts.
type Identity struct {
	EtcdToken     string
	EtcdClusterID string
	EtcdMembers   []EtcdMember
	EtcdPrefix    string // of its keys in an external etcd, where it has begun to keep any
}

// EtcdStart is what an etcd member that has no data yet starts with.
type EtcdStart struct {
	Existing bool // it joins a cluster; else it founds one
	Members  []EtcdMember
}

// EtcdMember is one member of the identity.
type EtcdMember struct{ Name, PeerURL string }

// InitialCluster lists members as etcd's --initial-cluster has them.
func InitialCluster(members []EtcdMember) string {
	var out []string
	for _, m := range members {
		out = append(out, m.Name+"="+m.PeerURL)
	}
	return strings.Join(out, ",")
}

// Claim is what tells hosts of the node's cluster from others.
func (n Node) Claim() resource.Claim {
	return resource.Claim{
		Name: n.Spec.Metadata.Name, UID: n.Secrets.ClusterUID(), CA: string(n.Secrets.Known(pki.ClusterCA)), EtcdClusterID: n.Identity.EtcdClusterID,
		Turns: n.Secrets.Turns(), Format: n.Format,
	}
}

// IsControlPlane tells whether the node runs an API server.
func (n Node) IsControlPlane() bool { return n.Host.Role == inventory.ControlPlane }

// Address is the node's cluster address as text, without brackets.
func (n Node) Address() string { return n.Host.Address.String() }

// HostPort joins an address and a port, with brackets where IPv6 needs them.
func HostPort(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

// URL gives scheme://address:port, with brackets where IPv6 needs them.
func URL(scheme, host string, port int) string {
	return scheme + "://" + HostPort(host, port)
}

// Binary finds an artifact of the bundle by name.
func (n Node) Binary(name string) (Binary, error) {
	b, ok := n.Binaries[name]
	if !ok {
		args := []string{n.Release.Kubernetes}
		if part := n.Release.PartOf(name); part != "" {
			args = append(args, "--with", part)
		}
		return Binary{}, remedy.With(fmt.Errorf("the bundle for %s has no artifact %q", n.Release.Kubernetes, name),
			remedy.Do("rebuild the bundle").Run("clusterctl", "bundle", "build", "--kubernetes").Args(args...))
	}
	return b, nil
}

// RuleTables returns the nftables tables that a unit's program keeps in the kernel while it runs: one for each family of
// the cluster. The programs write them when something changes, and not when somebody flushes them; with iptables
// they look every minute.
func (n Node) RuleTables(ipv4, ipv6 string) []string {
	switch {
	case !ServicesOf(n.Spec.Spec.Network).NFTables:
		return nil
	case n.Spec.Spec.Network.IsDualStack():
		return []string{ipv4, ipv6}
	case n.Spec.IsIPv6():
		return []string{ipv6}
	}
	return []string{ipv4}
}

// Install is the path of a component's file: every version has its own directory, so that a
// running program and the arguments that start it next time change together.
func Install(component, version, file string) string {
	return InstallDir + "/" + component + "/" + version + "/" + file
}
