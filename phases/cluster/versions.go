package cluster

import (
	"maps"
	"slices"

	"github.com/hashicorp/go-version"

	"clusterctl/components/kubernetes"
	"clusterctl/components/optional"
	"clusterctl/components/release"
	"clusterctl/provision/inventory"
)

// Controllers are the components that follow their API server to a newer version, and go before it on
// the way back.
var Controllers = append([]string{"kube-controller-manager", "kube-scheduler"}, optional.Names(optional.WithControllers)...)

// Versions is what runs: by host and unit, without suffix, the version of the running program.
type Versions map[string]map[string]string

// None tells whether nothing of ours runs anywhere.
func (v Versions) None() bool {
	for _, units := range v {
		if len(units) > 0 {
			return false
		}
	}
	return true
}

// Of returns a version that runs of a unit, the first in the order of hosts' names; empty where it runs nowhere.
func (v Versions) Of(unit string) string {
	for _, host := range slices.Sorted(maps.Keys(v)) {
		if running := v[host][unit]; running != "" {
			return running
		}
	}
	return ""
}

// IsNode reports whether a kubelet runs on a host.
func (c *Model) IsNode(host string) bool { return c.Running[host]["kubelet"] != "" }

// Drains reports whether a worker's pods are drained before its kubelet is restarted: where Kubernetes wants
// them gone, and another worker can take them.
func (c *Model) Drains(h inventory.Host) bool { return c.wantsEmpty(h) && c.hasRefuge(h) }

// wantsEmpty reports whether a worker's pods must not see its kubelet restart: it goes to another minor version, or
// forgets which processors and memory are theirs alone.
func (c *Model) wantsEmpty(h inventory.Host) bool {
	from, to := c.Running[h.Name]["kubelet"], c.Release.Of("kubelet").Kubernetes
	return h.Role == inventory.Worker && from != "" &&
		(!sameMinor(from, to) || c.Hosts[h.Name].Pinning != kubernetes.Pinning(kubernetes.KubeletArgs(c.Node(h))))
}

// hasRefuge reports whether another worker can take a worker's pods.
func (c *Model) hasRefuge(h inventory.Host) bool {
	return slices.ContainsFunc(c.Inventory.Hosts, func(other inventory.Host) bool { // A plan asks for each worker, so this copies no list.
		return other.Role == inventory.Worker && c.Refuge(h.Name, []inventory.Host{other}) == RefugeAvailable
	})
}

// Undrained are the workers whose pods should go before the kubelet is restarted, and have nowhere to go.
func Undrained(c *Model) []string {
	var out []string
	for _, h := range c.Inventory.Workers() {
		if c.wantsEmpty(h) && !c.hasRefuge(h) {
			out = append(out, h.Name)
		}
	}
	return out
}

// GoesBack reports whether a controller runs that is newer than the wanted API server.
func (c *Model) GoesBack() bool {
	to, err := version.NewSemver(c.Release.Kubernetes)
	for _, h := range c.Inventory.ControlPlanes() {
		for _, unit := range Controllers {
			v, unknown := version.NewSemver(c.Running[h.Name][unit])
			if err == nil && unknown == nil && to.LessThan(v) {
				return true
			}
		}
	}
	return false
}

func sameMinor(a, b string) bool {
	one, err := version.NewSemver(a)
	two, other := version.NewSemver(b)
	return err == nil && other == nil && release.Minor(one) == release.Minor(two)
}

// AwaitingUpgrade returns the names of those hosts that run a Kubernetes component of another version than the spec's.
func (c *Model) AwaitingUpgrade(hosts []inventory.Host) (names []string) {
	for _, h := range hosts {
		if slices.ContainsFunc([]string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet"}, func(unit string) bool {
			running := c.Running[h.Name][unit]
			return running != "" && running != c.Release.Of(unit).Kubernetes
		}) {
			names = append(names, h.Name)
		}
	}
	return names
}
