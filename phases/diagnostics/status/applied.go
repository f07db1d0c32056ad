package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/go-version"

	"clusterctl/components/release"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
)

// appliedVersions returns r with the component versions of the bundle that was last applied. The bundle decides those
// versions, not this binary's table. If the state has no record of it, the newest running versions stand in, so that only a
// host that lags behind the others is reported.
func appliedVersions(r release.Release, applied []state.BundleRecord, hosts []Host) release.Release {
	if r.Former != nil {
		r.Former = new(appliedVersions(*r.Former, applied, hosts))
	}
	if i := slices.IndexFunc(applied, func(b state.BundleRecord) bool { return b.Kubernetes == r.Kubernetes }); i >= 0 {
		return r.WithVersions(func(artifact string) string { return applied[i].Artifacts[artifact].Version })
	}
	running := runningVersions(hosts)
	r.Components = slices.Clone(r.Components)
	for i, c := range r.Components {
		if all := running[c.Name]; len(all) > 0 && c.Name != "kubernetes" {
			r.Components[i].Version = slices.MaxFunc(all, (*version.Version).Compare).Original()
		}
	}
	return r
}

// runningVersions returns the versions that run on any host, by component.
func runningVersions(hosts []Host) map[string][]*version.Version {
	out := map[string][]*version.Version{}
	for _, h := range hosts {
		for _, p := range processes(h.vitals) {
			if v, err := version.NewSemver(p.Version); err == nil {
				out[p.Project] = append(out[p.Project], v)
			}
		}
	}
	return out
}

// newerVersions notes the running components of which this binary would build a newer version.
func newerVersions(applied release.Release, hosts []Host) []finding.Finding {
	pinned, err := release.For(applied.Kubernetes)
	if err != nil || applied.Former != nil {
		return nil
	}
	running := runningVersions(hosts)
	var newer []string
	for _, c := range pinned.Components {
		have, unknown := version.NewSemver(applied.Version(c.Name))
		available, err := version.NewSemver(c.Version)
		if unknown == nil && err == nil && available.GreaterThan(have) && slices.ContainsFunc(running[c.Name], have.Equal) {
			newer = append(newer, fmt.Sprintf("%s %s instead of %s", c.Name, c.Version, have.Original()))
		}
	}
	if len(newer) == 0 {
		return nil
	}
	note := warning("", "a bundle from this clusterctl has newer components than the cluster: "+strings.Join(newer, ", "))
	note.Code, note.Remedy = "newer-components", remedy.Do("to update them with the next \"up\", rebuild the bundle").Run("clusterctl", "bundle", "build", "--kubernetes", applied.Kubernetes)
	return []finding.Finding{note}
}
