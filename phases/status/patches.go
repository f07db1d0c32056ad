package status

import (
	"slices"
	"strings"

	"github.com/hashicorp/go-version"

	"clusterctl/components"
	"clusterctl/components/release"
)

// runningPatches returns r with the newest running patch of each component other than Kubernetes. The bundle decides
// those patches and status does not read it, so only a host that lags behind the others is reported.
func runningPatches(r release.Release, hosts []Host) release.Release {
	running := map[string][]*version.Version{}
	for _, h := range hosts {
		for line := range strings.Lines(h.answer) {
			_, path, _ := strings.Cut(line, " "+components.InstallDir+"/")
			parts := strings.Split(path, "/") // etcd/v3.7.4/etcd
			if !strings.HasPrefix(line, "running ") || len(parts) != 3 || parts[0] == "kubernetes" {
				continue
			}
			have, err := version.NewSemver(parts[1])
			pinned, unknown := version.NewSemver(r.Version(parts[0]))
			if err == nil && unknown == nil && release.Minor(have) == release.Minor(pinned) {
				running[parts[0]] = append(running[parts[0]], have)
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
