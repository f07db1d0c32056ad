// Package release says what is beside a Kubernetes version: which version of
// each component runs with it, and how each is built from its nested module.
// It is data; package bundle builds it, packages under components configure it.
package release

import "slices"

// Image references. The bundle's images carry these names, and whatever asks
// a runtime for an image (containerd's sandbox setting, manifests) must use
// the same constant, through Format.ImageName: a second spelling is pulled from the internet.
const (
	PauseImage           = "registry.k8s.io/pause:1.0.0"
	CoreDNSImage         = "registry.k8s.io/coredns/coredns:v1.15.0"
	MetricsServerImage   = "registry.k8s.io/metrics-server/metrics-server:v0.9.2"
	LocalPathImage       = "docker.io/rancher/local-path-provisioner:v0.0.37"
	VolumeDirectoryImage = "clusterctl.local/volume-directory:v0.0.37"
	TraefikImage         = "docker.io/library/traefik:v3.8.3"
)

// Kind is what an artifact is on a host.
type Kind string

// The kinds of artifact.
const (
	Binary Kind = "binary" // a program
	Image  Kind = "image"  // an OCI layout tar that holds one program
)

// Release is one Kubernetes version and everything beside it.
type Release struct {
	Kubernetes string // with v: v1.37.3
	Pinned     string // the patch that the recipes of its minor version pin
	Components []Component
	Former     *Release // what the cluster came from, while its control plane emulates that; nil: nothing is emulated
}

// Component is one upstream (or own) project of a release, built from one
// nested module.
type Component struct {
	Name      string
	Module    string // the Go module that Version is of; empty for a program of this project
	Version   string // as upstream writes it in a Go module version: v3.7.5
	Dir       string // directory of the nested module below the source root, with slashes
	Part      string // empty: in every bundle; else in those that were built with the part
	Artifacts []Artifact
}

// Parts of a bundle are what only some clusters need. AWS' would make the others larger by a fifth, and their first build
// longer by half; that of Ingress likewise. Conformance has tests alone.
const (
	AWS          = "aws"
	Storage      = "storage"
	Ingress      = "ingress"
	LoadBalancer = "loadbalancer"
	Autoscaler   = "autoscaler"
	Conformance  = "conformance"
)

// Parts lists what a bundle may be built with.
func Parts() []string { return []string{AWS, Storage, Ingress, LoadBalancer, Autoscaler, Conformance} }

// Artifact is one file made from a component.
type Artifact struct {
	Name    string // unique in a release
	Kind    Kind
	Package string   // import path within the module, "." for its own main
	Links   []string // file names it is installed as; a multi-call program has several
	Tags    []string // build tags
	Cgo     string   // pkg-config name of the C library it links statically; empty for pure Go
	Stamps  []Stamp  // strings set by the linker
	Checks  []Check  // what the program must answer
	Image   ImageSpec
	Payload *Payload `json:",omitzero"`
}

// Stamp is a string variable that the linker sets (-X Symbol=Value).
type Stamp struct{ Symbol, Value string }

// Check is one question to a finished program. Pattern is a regular
// expression with one group, found in its standard output and error; the
// group must be Want.
type Check struct {
	Args    []string // Args[0] is the name it is started by
	Pattern string
	Want    string
	// Server starts an HTTP server for the run and replaces ServerArg in Args
	// by its URL; Pattern is then matched with the User-Agent it was asked
	// with. client-go has its own version, and shows it nowhere else.
	Server bool
	// ExitCode is the failure that is expected of a binary without a version flag.
	ExitCode int `json:",omitzero"`
}

// ServerArg in Check.Args stands for the URL of the test server.
const ServerArg = "$SERVER"

// ImageSpec is how a program is packed into an image; zero for Kind Binary.
type ImageSpec struct {
	Reference  string
	Entrypoint string // path of the program in the image
	User       string // numeric uid:gid
}

// Architectures are those of processors that bundles can be built for, as Go names them; the first is the one that
// releases are tested on.
func Architectures() []string { return []string{"amd64", "arm64"} }

// ArchitecturesFrom returns Architectures with own first, where it is one of them.
func ArchitecturesFrom(own string) []string {
	all := Architectures()
	if i := slices.Index(all, own); i > 0 {
		all[0], all[i] = all[i], all[0]
	}
	return all
}

// sharedComponents are the same for all Kubernetes versions.
func sharedComponents() []Component {
	return []Component{containerd(), runc(), cni(), flannelCNI(), flannel(), crictl(), coredns(), pause(), ownAt("balancer", "v1.2.0"), own("renewal"), ownAt("policies", "v1.1.0"), ownAt("fetch", "v1.1.0"), Netfilter(), ownAt("vip", "v1.1.0"), offsite(),
		metricsServer(), localPath(), traefik(), metalLB(), autoscaler(), conformanceTools()}
}

// Component gives the component of that name.
func (r Release) Component(name string) (Component, bool) {
	i := slices.IndexFunc(r.Components, func(c Component) bool { return c.Name == name })
	if i < 0 {
		return Component{}, false
	}
	return r.Components[i], true
}

// PartOf gives the part that an artifact is in; empty: every bundle has it.
func (r Release) PartOf(artifact string) string {
	for _, c := range r.Components {
		if slices.ContainsFunc(c.Artifacts, func(a Artifact) bool { return a.Name == artifact }) {
			return c.Part
		}
	}
	return ""
}

// Version gives the version of a component, empty when it is not in the release.
func (r Release) Version(component string) string {
	c, _ := r.Component(component)
	return c.Version
}
