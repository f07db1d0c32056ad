package resource

import (
	"fmt"
	"net/netip"
	"slices"

	"clusterctl/components/release"
)

const (
	KindMember      Kind = "member"
	KindVoter       Kind = "voter"
	KindNoMember    Kind = "no-member"
	KindNoPods      Kind = "no-pods"
	KindNoNode      Kind = "no-node"
	KindVacant      Kind = "vacant"
	KindAside       Kind = "aside"
	KindSeed        Kind = "seed"
	gone                 = "gone"
	stillThere           = "there"
	voting               = "voter"
	clusterEtcdData      = "/var/lib/etcd/member"
)

// Ending is a resource that is the absence of something.
type Ending interface {
	Resource
	// Ends gives the keys whose facts hold no longer once it is true.
	Ends() []Key
}

// Clearing is a resource that empties a directory. That invalidates the facts of all paths in the directory, and the
// facts that have such a path as their Basis.
type Clearing interface {
	Resource
	Clears() string
}

// Gone is the fact of an Ending that holds.
func Gone() Fact { return Fact{Exists: true, Digest: gone} }

// Present is the fact of an Ending that does not hold; why tells people what is there.
func Present(why string) Fact { return Fact{Exists: true, Digest: stillThere, Detail: why} }

// Member is an entry in etcd's member list. A new one is added as a learner, which does not count
// towards the quorum; Voter makes it count.
type Member struct {
	Name    string // of the host and the member
	PeerURL string // https://192.0.2.1:2380
}

func (m Member) Key() Key       { return Key{"", KindMember, m.Name} }
func (m Member) Digest() string { return m.PeerURL }
func (m Member) Title() string  { return fmt.Sprintf("etcd member %s at %s", m.Name, m.PeerURL) }
func (Member) resource()        {}

// Voter is an etcd member that counts towards the quorum.
type Voter struct{ Name, PeerURL string }

func (v Voter) Key() Key       { return Key{"", KindVoter, v.Name} }
func (v Voter) Digest() string { return voting }
func (v Voter) Title() string  { return "etcd member " + v.Name }
func (Voter) resource()        {}

// MemberFacts gives the facts of a member that is in the list.
func MemberFacts(name, peerURL string, votes bool) Facts {
	v := Fact{Exists: true, Digest: "learner", Detail: "a learner"}
	if votes {
		v = Fact{Exists: true, Digest: voting}
	}
	return Facts{
		Member{Name: name}.Key(): {Exists: true, Digest: peerURL, Detail: "is at " + peerURL},
		Voter{Name: name}.Key():  v,
	}
}

// NoMember is an etcd member that is not in the list any more. A leader transfers its leadership
// first, and none goes while the others have no quorum without it.
type NoMember struct {
	Name, PeerURL string
	Learner       bool // only a member that does not vote is removed; a voter is an error
}

func (n NoMember) Key() Key       { return Key{"", KindNoMember, n.Name} }
func (n NoMember) Digest() string { return gone }
func (n NoMember) Title() string  { return "etcd member " + n.Name }
func (n NoMember) Ends() []Key {
	return []Key{Member{Name: n.Name}.Key(), Voter{Name: n.Name}.Key(), Aside{n.Name}.Key()} // Its process may just have begun to write.
}
func (NoMember) resource() {}

// NoNode is a node object that is not there any more.
type NoNode struct{ Name string }

func (n NoNode) Key() Key       { return Key{"", KindNoNode, n.Name} }
func (n NoNode) Digest() string { return gone }
func (n NoNode) Title() string  { return "node object " + n.Name }
func (n NoNode) Ends() []Key    { return []Key{Node{Host: n.Name}.Key()} }
func (NoNode) resource()        {}

// NoPods is a node that was drained for good: it is cordoned and leaves.
type NoPods struct{ Node string }

func (n NoPods) Key() Key       { return Key{"", KindNoPods, n.Node} }
func (n NoPods) Digest() string { return gone }
func (n NoPods) Title() string  { return "pods of node " + n.Node }
func (n NoPods) Ends() []Key    { return nil }
func (NoPods) resource()        {}

// Claim is what tells the hosts of one cluster from those of others.
type Claim struct {
	Name, UID     string
	CA            string // certificates of the cluster's authority, as PEM: all that it ever had
	EtcdClusterID string // hex
	Turns         int    // how often the cluster's keys were rotated
	Format        release.Format
}

// Vacant is a host that has nothing of the cluster any more: no unit, file, pod, device or rule.
type Vacant struct {
	Host    string
	Cluster Claim      // a host of another is not touched
	Owned   []Resource // what the cluster may have put there
	Purge   bool       // etcd's data is deleted; else it is renamed
	Any     bool       // also where the machine is another host of the cluster: all of them end
	// Reinstall keeps the host in the cluster, with its identity, its host settings and its etcd data.
	Reinstall bool
	// Agent is the DaemonSet of a CNI other than flannel, whose leftovers are removed too. It may be empty.
	Agent    string
	PodCIDRs []netip.Prefix
	// KubeletDir is the kubelet's data directory if it is not the default. Only the kubelet's own entries are removed from it.
	KubeletDir string
}

func (v Vacant) Key() Key       { return Key{v.Host, KindVacant, "host"} }
func (v Vacant) Digest() string { return gone }
func (v Vacant) Title() string {
	etcd := slices.ContainsFunc(v.Owned, func(r Resource) bool { return r.Key().Kind == KindUnit && r.Key().Name == "etcd.service" })
	switch {
	case v.Reinstall:
		return "Kubernetes components, pods and container images on " + v.Host
	case !etcd:
		return "Kubernetes components and pods on " + v.Host
	case v.Purge:
		return "Kubernetes components, pods and etcd data on " + v.Host
	}
	return "Kubernetes components and pods on " + v.Host + ", keeping its etcd data"
}
func (v Vacant) Ends() []Key { return nil }
func (Vacant) resource()     {}

// Aside is etcd's data of an earlier life, out of the way: its unit is stopped and the data is
// renamed, never deleted.
type Aside struct{ Host string }

func (a Aside) Key() Key       { return Key{a.Host, KindAside, clusterEtcdData} }
func (a Aside) Digest() string { return gone }
func (a Aside) Title() string {
	return "old etcd data directory " + clusterEtcdData + ", keeping its contents"
}
func (a Aside) Ends() []Key {
	return []Key{{a.Host, KindUnit, "etcd.service"}}
}
func (Aside) Clears() string { return clusterEtcdData }
func (Aside) resource()      {}

// SeedOver is the digest of a seed that counts no longer.
const SeedOver = "over"

// Consumed is the fact of a Seed or an Upload that is not needed while the path exists.
func Consumed(path string) Fact { return Fact{Exists: true, Digest: SeedOver, Basis: path} }

// Seed is a file that is read once, by the first start of a program, and counts for nothing as
// soon as what that start makes is there.
type Seed struct {
	File  File
	Until string // path of what the first start makes
}

func (s Seed) Key() Key       { return Key{s.File.Host, KindSeed, s.File.Path} }
func (s Seed) Digest() string { return s.File.Digest() }
func (s Seed) Title() string  { return s.File.Path }
func (Seed) resource()        {}
