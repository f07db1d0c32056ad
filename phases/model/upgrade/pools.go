package upgrade

import (
	"slices"

	"github.com/hashicorp/go-version"

	"clusterctl/provision/remedy"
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
