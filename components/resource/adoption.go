package resource

import (
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// The kinds that move a cluster between kubeadm and clusterctl.
const (
	KindHandback  Kind = "handback"
	KindProxyPod  Kind = "proxy-pod"
	KindUninstall Kind = "uninstall"
	KindLeftover  Kind = "leftover"
	KindPin       Kind = "pin"
	KindRetired   Kind = "retired-files"
)

// StaticPod is the digest of a unit whose component still runs as a static pod.
const StaticPod = "static pod"

// ForeignDir holds a copy of each file that a Record found on its host, under the file's own path.
const ForeignDir = "/var/lib/clusterctl/foreign"

// Handback is a component that runs as kubeadm installed it.
type Handback struct {
	Host, Unit string
	Manifest   string   // of its static pod; empty for the kubelet
	Paths      []string // files that only the component reads; each is as it was before the adoption
	DataOwner  string   // of etcd's data, as UID:GID; empty means root
}

func (h Handback) Key() Key       { return Key{h.Host, KindHandback, h.Unit} }
func (h Handback) Digest() string { return "kubeadm" }
func (h Handback) Title() string  { return strings.TrimSuffix(h.Unit, ".service") + " to kubeadm" }
func (Handback) resource()        {}

// ProxyPod says whether kubeadm's kube-proxy DaemonSet has a pod on a host's node.
type ProxyPod struct {
	Host string
	Runs bool
}

func (p ProxyPod) Key() Key { return Key{p.Host, KindProxyPod, "kube-proxy pod"} }
func (p ProxyPod) Digest() string {
	if p.Runs {
		return "scheduled"
	}
	return "excluded"
}
func (p ProxyPod) Title() string { return "kube-proxy pod of kubeadm" }
func (ProxyPod) resource()       {}

// Uninstall is an adopted host without any of clusterctl's files and units. Unlike Vacant, it keeps pods and data.
type Uninstall struct {
	Host        string
	KubeletDir  string
	Directories []string // to restore, each as PATH:MODE:UID:GID
}

func (u Uninstall) Key() Key       { return Key{u.Host, KindUninstall, u.Host} }
func (u Uninstall) Digest() string { return gone }
func (u Uninstall) Title() string  { return "clusterctl's files and services" }
func (u Uninstall) Ends() []Key    { return nil }
func (Uninstall) resource()        {}

// Leftover is the absence of an API object, whoever created it.
type Leftover struct{ APIVersion, Kind, Namespace, Name string }

func (l Leftover) Key() Key       { return Key{"", KindLeftover, l.Title()} }
func (l Leftover) Digest() string { return gone }
func (l Leftover) Title() string {
	return l.Kind + " " + strings.TrimPrefix(l.Namespace+"/"+l.Name, "/")
}
func (l Leftover) Ends() []Key { return nil }
func (Leftover) resource()     {}

// Object returns an object that has only the type and the name.
func (l Leftover) Object() *unstructured.Unstructured {
	o := &unstructured.Unstructured{}
	o.SetAPIVersion(l.APIVersion)
	o.SetKind(l.Kind)
	o.SetNamespace(l.Namespace)
	o.SetName(l.Name)
	return o
}

// PinnedPath exists on a host while kubeadm's images are pinned.
const PinnedPath = "/var/lib/clusterctl/pinned-images"

// Pin protects kubeadm's images from garbage collection and pruning. Without images, it removes that protection.
type Pin struct {
	Host   string
	Images []string
}

func (p Pin) Key() Key       { return Key{p.Host, KindPin, "images"} }
func (p Pin) Digest() string { return strconv.FormatBool(len(p.Images) > 0) }
func (p Pin) Title() string  { return "pins of kubeadm's images" }
func (Pin) resource()        {}

// RetiredPath lists the paths that are hidden on a host.
const RetiredPath = "/var/lib/clusterctl/retired"

// RetiredState is the progress of Retired.
type RetiredState string

// Values of RetiredState.
const (
	InPlace RetiredState = "in place"
	Hidden  RetiredState = "hidden"
	Deleted RetiredState = "deleted"
)

// Retired is the files of kubeadm that finalizing removes. They are hidden until the components have restarted without them.
type Retired struct {
	Host  string
	Paths []string // a path that ends in a slash stands for the entries of that directory
	Units []string // must restart after the files are hidden
	State RetiredState
}

func (r Retired) Key() Key       { return Key{r.Host, KindRetired, RetiredPath} }
func (r Retired) Digest() string { return string(r.State) }
func (r Retired) Title() string {
	if r.State == Hidden {
		return "names of kubeadm's files"
	}
	return "hidden files of kubeadm"
}
func (Retired) resource() {}
