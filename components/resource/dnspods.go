package resource

// KindDNSPods is the kind of DNSPods.
const KindDNSPods Kind = "pods"

// DNSPods is a Deployment of cluster DNS whose pods forward to the current name servers of their hosts. A pod copies
// these when it starts.
type DNSPods struct {
	Namespace, Deployment string
	Stale                 []string // the pods that must be replaced
}

// Key names the Deployment.
func (d DNSPods) Key() Key { return Key{"", KindDNSPods, d.Deployment} }

// Digest is constant, because the resource is wanted only while pods are stale.
func (DNSPods) Digest() string { return "current" }

// Title is for plans.
func (DNSPods) Title() string { return "the pods of cluster DNS" }
func (DNSPods) resource()     {}
