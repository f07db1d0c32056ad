// Package inventory is the list of machines that a cluster runs on, as the provider gave them.
package inventory

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
)

// Role says what a host does in the cluster.
type Role string

const (
	ControlPlane Role = "control-plane"
	Worker       Role = "worker"
	Etcd         Role = "etcd" // a member of etcd and nothing else: it is no node
)

// Taint keeps pods away from a node, as in core/v1.
type Taint struct {
	Key    string `json:"key"`
	Value  string `json:"value,omitempty"`
	Effect string `json:"effect"`
}

// Host is one machine.
type Host struct {
	Name    string            `json:"name"` // also the node's name
	Role    Role              `json:"role"`
	Pool    string            `json:"pool,omitempty"` // worker pool; empty for control planes
	Address netip.Addr        `json:"address"`        // THE cluster address: SAN, listen, advertise, node-ip
	SSH     SSH               `json:"ssh"`
	Labels  map[string]string `json:"labels,omitempty"`
	Taints  []Taint           `json:"taints,omitempty"`
	Place   Place             `json:"place,omitzero"`

	// Secondary is the host's address in the second family of a dual-stack cluster.
	Secondary netip.Addr `json:"secondaryAddress,omitzero"`
	// CustomKubeletDir is empty if the kubelet uses DefaultKubeletDir.
	CustomKubeletDir string `json:"kubeletDir,omitempty"`
	// DataDisks are deleted with the machine. A planned machine has none.
	DataDisks []DataDisk `json:"dataDisks,omitempty"`
}

// DataDisk is an additional disk of a cloud machine.
type DataDisk struct {
	Name      string `json:"name"`
	MountPath string `json:"mountPath"`
	SizeGiB   int    `json:"sizeGiB"`
}

func (d DataDisk) String() string {
	return fmt.Sprintf("%s (%d GiB at %s)", d.Name, d.SizeGiB, d.MountPath)
}

// DefaultKubeletDir is upstream's data directory of a kubelet.
const DefaultKubeletDir = "/var/lib/kubelet"

// KubeletDir returns the data directory of the host's kubelet.
func (h Host) KubeletDir() string {
	if h.CustomKubeletDir == "" {
		return DefaultKubeletDir
	}
	return h.CustomKubeletDir
}

// Addresses returns the cluster address, followed by the secondary address if the host has one.
func (h Host) Addresses() []netip.Addr {
	if h.Secondary.IsValid() {
		return []netip.Addr{h.Address, h.Secondary}
	}
	return []netip.Addr{h.Address}
}

// AddressList returns Addresses separated by a comma.
func (h Host) AddressList() string {
	if h.Secondary.IsValid() {
		return h.Address.String() + "," + h.Secondary.String()
	}
	return h.Address.String()
}

// Place is what a cloud says of a machine of its own; empty for other machines. A planned machine has only a zone.
type Place struct {
	ProviderID string `json:"providerID,omitempty"` // as the cloud's controller writes it into spec.providerID of a node
	Zone       string `json:"zone,omitempty"`
	Region     string `json:"region,omitempty"`
}

// SSH says how the host is reached. No secret is in it: passwords come from the environment.
type SSH struct {
	Address        string   `json:"address"` // host name or IP without port or brackets
	Port           int      `json:"port"`
	User           string   `json:"user"`
	KeyPath        string   `json:"keyPath,omitempty"`        // private or public key file; empty: agent
	Identities     []string `json:"identities,omitempty"`     // private key files to offer after the agent's; empty: the user's default ones
	Certificates   []string `json:"certificates,omitempty"`   // certificate files beside those that belong to the keys
	IdentitiesOnly bool     `json:"identitiesOnly,omitempty"` // of the agent's keys, offer those of identities only
	Agent          string   `json:"agent,omitempty"`          // the agent's socket, $VARIABLE or none; empty: $SSH_AUTH_SOCK
	KnownHostsPath string   `json:"knownHostsPath,omitempty"` // empty: the user's own file
	Insecure       bool     `json:"insecure,omitempty"`       // do not check the host key
	SudoPassword   bool     `json:"sudoPassword,omitempty"`   // sudo needs a password
	Bastion        *SSH     `json:"bastion,omitempty"`
	Proxy          *Proxy   `json:"proxy,omitempty"` // instead of a bastion
}

// Inventory is all machines, control planes first, then those of etcd, then pools, in the spec's order.
type Inventory struct {
	Hosts []Host `json:"hosts"`
	// ExternalEtcd says that none of them runs etcd: somebody else does.
	ExternalEtcd bool `json:"externalEtcd,omitempty"`
	// OIDCProvider is the cloud's full name of the identity provider that trusts the cluster's tokens, if there is one.
	OIDCProvider string `json:"-"`
}

// ControlPlanes gives the control-plane hosts in order.
func (inv Inventory) ControlPlanes() []Host { return inv.role(ControlPlane) }

// Workers gives the worker hosts in order.
func (inv Inventory) Workers() []Host { return inv.role(Worker) }

// Members gives the hosts that run etcd, in order: those for etcd alone where there are any, else control planes.
func (inv Inventory) Members() []Host {
	if inv.ExternalEtcd {
		return nil
	}
	if own := inv.role(Etcd); len(own) > 0 {
		return own
	}
	return inv.ControlPlanes()
}

// RunsEtcd reports whether a host is one of Members.
func (inv Inventory) RunsEtcd(h Host) bool {
	return h.Role != Worker && !inv.ExternalEtcd && slices.ContainsFunc(inv.Members(), func(m Host) bool { return m.Name == h.Name })
}

// MayHoldEtcd gives the hosts where a member may be found, whoever runs etcd now: it may have moved.
func (inv Inventory) MayHoldEtcd() []Host { return inv.role(ControlPlane, Etcd) }

// Nodes gives the hosts that are nodes of the cluster, in order.
func (inv Inventory) Nodes() []Host { return inv.role(ControlPlane, Worker) }

func (inv Inventory) role(any ...Role) []Host {
	var out []Host
	if slices.Contains(any, Worker) && slices.ContainsFunc(inv.Hosts, func(h Host) bool { return h.Role == Worker }) {
		out = make([]Host, 0, len(inv.Hosts))
	}
	for i := range inv.Hosts {
		if slices.Contains(any, inv.Hosts[i].Role) {
			out = append(out, inv.Hosts[i])
		}
	}
	return out
}

// Get finds a host by name.
func (inv Inventory) Get(name string) (Host, bool) {
	for i := range inv.Hosts {
		if inv.Hosts[i].Name == name {
			return inv.Hosts[i], true
		}
	}
	return Host{}, false
}

// Names gives all host names, sorted.
func (inv Inventory) Names() []string {
	names := make([]string, 0, len(inv.Hosts))
	for _, h := range inv.Hosts {
		names = append(names, h.Name)
	}
	slices.SortFunc(names, cmp.Compare)
	return names
}
