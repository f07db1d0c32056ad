package cluster

import (
	"maps"
	"slices"

	"github.com/hashicorp/go-version"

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
			running, wanted := c.Running[h.Name][unit], c.Release.Of(unit).Kubernetes
			if FollowsPool(unit) {
				wanted = c.KubeletVersion(h)
			}
			return running != "" && running != wanted
		}) {
			names = append(names, h.Name)
		}
	}
	return names
}

// ServedVersion returns the version of the running API servers, or that of the kubelets if no API server runs. It is empty
// if the hosts differ. emulating reports whether the API servers emulate the previous minor version.
func (c *Model) ServedVersion() (version string, emulating bool) {
	for _, unit := range []string{"kube-apiserver", "kubelet"} {
		for host, running := range c.withoutHeld(c.Running) {
			emulates := c.Emulating[host][unit] != ""
			switch {
			case running[unit] == "":
			case version == "":
				version, emulating = running[unit], emulates
			case version != running[unit] || emulating != emulates:
				return "", false
			}
		}
		if version != "" {
			break
		}
	}
	return version, emulating
}
