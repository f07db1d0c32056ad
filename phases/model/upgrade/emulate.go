package upgrade

import (
	"slices"

	"github.com/hashicorp/go-version"

	"clusterctl/components/release"
	"clusterctl/provision/remedy"
)

// Former gives the version of Kubernetes that a cluster comes from on its way to the next minor
// version, for a control plane that emulates it until it is raised; empty: it comes from none, or an
// API server of every control plane was raised already. What runs tells: nodes stay behind till then.
func Former(r Request) (string, error) {
	all, err := running(r)
	if err != nil {
		return "", err
	}
	to, err := version.NewSemver(r.To.Kubernetes)
	if err != nil {
		return "", err
	}
	servers := of(all, "kube-apiserver")
	if len(servers) > 0 && !slices.ContainsFunc(servers, func(s seen) bool { return release.Minor(s.behaves()) < release.Minor(to) }) {
		return "", nil
	}
	before := newest(slices.DeleteFunc(of(all, slices.Concat(plane, node)...), func(s seen) bool { return release.Minor(s.v)+1 != release.Minor(to) }))
	if before == nil {
		return "", nil
	}
	return "v" + before.v.String(), nil
}

// raised refuses to emulate again where an API server does not any more: what it stored since may be
// newer than the former version can read.
func (r Request) raised(to *version.Version, all []seen) remedy.Problems {
	if r.To.Former == nil {
		return nil
	}
	var out remedy.Problems
	for _, s := range of(all, "kube-apiserver") {
		if release.Minor(s.behaves()) >= release.Minor(to) {
			out = append(out, remedy.Problemf("spec.upgradePolicy.emulate requests a reversible upgrade, but %s already runs kube-apiserver %s, which cannot be rolled back", s.host, s.text()).With(dontEmulate))
		}
	}
	return out
}
