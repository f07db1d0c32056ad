package status

import (
	"slices"

	"github.com/hashicorp/go-version"

	"clusterctl/components/release"
)

// runningPatches returns r with the newest running patch of each component other than Kubernetes. The bundle decides
// those patches and status does not read it, so only a host that lags behind the others is reported.
func runningPatches(r release.Release, hosts []Host) release.Release {
	running := map[string][]*version.Version{}
	for _, h := range hosts {
		processes, _ := binaries(h.answer)
		for _, p := range processes {
			have, err := version.NewSemver(p.Version)
			pinned, unknown := version.NewSemver(r.Version(p.Project))
			if p.Project != "kubernetes" && err == nil && unknown == nil && release.Minor(have) == release.Minor(pinned) {
				running[p.Project] = append(running[p.Project], have)
			}
		}
	}
	r.Components = slices.Clone(r.Components)
	for i, c := range r.Components {
		if all := running[c.Name]; len(all) > 0 {
			r.Components[i].Version = slices.MaxFunc(all, (*version.Version).Compare).Original()
		}
	}
	if r.Former != nil {
		r.Former = new(runningPatches(*r.Former, hosts))
	}
	return r
}
