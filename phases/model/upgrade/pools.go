package upgrade

import (
	"slices"

	"github.com/hashicorp/go-version"

	"clusterctl/components/release"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// wantedOf is the version that a running component must have on its host.
func (r Request) wantedOf(s seen) string {
	if held := r.Held[s.host]; held != "" && slices.Contains(node, s.component) {
		return held
	}
	return r.wanted(s.component)
}

// heldBackwards refuses a pool's version that is older than what a host of the pool runs. Nodes store nothing in etcd, so
// the operator may also allow an older minor version.
func (r Request) heldBackwards(all []seen) remedy.Problems {
	for _, s := range of(all, node...) {
		held, err := version.NewSemver(r.Held[s.host])
		if err == nil && held.LessThan(s.v) && !r.Older {
			return remedy.Problems{remedy.Problemf("kubernetesVersion %s of a pool is a downgrade: %s", r.Held[s.host], s).With(r.older())}
		}
	}
	return nil
}

// afterNodesCatchUp begins a chain with the control plane's own version if a node is too old for the next one. An
// interrupted chain can leave such nodes.
func (r Request) afterNodesCatchUp(stops []string, all []seen) []string {
	servers, nodes := newest(of(all, plane...)), oldest(of(all, node...))
	if !r.Chain || servers == nil || nodes == nil || CanWait(nodes.v.String(), stops[0]) || !CanWait(nodes.v.String(), servers.v.String()) {
		return stops
	}
	return slices.Insert(stops, 0, "v"+servers.v.String())
}

// CanWait reports whether a node may keep its kubelet's version until the control plane has reached another version.
func CanWait(kubelet, plane string) bool {
	from, err := version.NewSemver(kubelet)
	to, other := version.NewSemver(plane)
	return err == nil && other == nil && release.Minor(to)-release.Minor(from) <= spec.NodeSkew
}
