package upgrade

import (
	"slices"

	"github.com/hashicorp/go-version"

	"clusterctl/components/release"
)

// replacedByRestore reports whether the request restores a backup of the wanted minor version while another one runs, or
// while a change to the wanted version is unfinished. The rules for a rolling change do not apply then: the whole control
// plane stops, and starts on data of its own version.
func (r Request) replacedByRestore(to *version.Version, all []seen) bool {
	if r.Backup == nil || release.Minor(r.Backup) != release.Minor(seen{v: to, emulated: r.To.Emulated()}.behaves()) {
		return false
	}
	kubernetes, pending := of(all, slices.Concat(plane, node)...), func(s seen) bool { return s.text() != r.wantedOf(s) }
	unfinished := slices.ContainsFunc(kubernetes, pending) && slices.ContainsFunc(kubernetes, func(s seen) bool { return s.v.Equal(to) && !pending(s) })
	return unfinished || r.To.Former == nil && slices.ContainsFunc(append(kubernetes, of(all, "etcd")...), func(s seen) bool {
		wanted, err := version.NewSemver(r.wantedOf(s))
		return err == nil && release.Minor(wanted) != release.Minor(s.behaves())
	})
}

// withoutNodesAhead omits the node components that have a newer minor version than the whole control plane, which has the
// wanted one. A restore leaves them so, and the version skew policy requires their downgrade.
func withoutNodesAhead(to *version.Version, all []seen) []seen {
	elsewhere := func(s seen) bool { return release.Minor(s.v) != release.Minor(to) }
	if len(of(all, "kube-apiserver")) == 0 || slices.ContainsFunc(of(all, plane...), elsewhere) {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), func(s seen) bool {
		return slices.Contains(node, s.component) && release.Minor(s.v) > release.Minor(to)
	})
}
