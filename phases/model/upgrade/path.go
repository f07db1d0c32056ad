// Package upgrade says whether a running cluster may go to another version, and over which ones.
// It is pure: it judges what runs, not what an earlier spec said.
package upgrade

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/go-version"

	"clusterctl/components/release"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Request is the question.
type Request struct {
	Running    map[string]map[string]string // by host and unit: version of the running program
	Emulating  map[string]map[string]string // of those that emulate: the minor version, such as 1.36
	To         release.Release
	Held       map[string]string // by host: the older version on which its node components stay
	Supported  []string          // versions of Kubernetes that a step may lead to
	Prerelease bool              // alpha, beta and release candidates are meant
	Older      bool              // an older patch version is meant
	Chain      bool              // more than one minor version is meant, one after the other
	Emulate    bool              // each minor version is emulated until it is raised, so none can be skipped over
	Backup     *version.Version  // Kubernetes version of the backup that is being restored; nil: none, or unknown
	Spec       string            // path, for the commands that people are told
}

// older allows what is refused.
func (r Request) older() remedy.Steps {
	return remedy.Do("to downgrade anyway").Run("clusterctl", "upgrade", r.Spec, "--to", r.To.Kubernetes, "--allow-downgrade")
}

func toVersion(v string) remedy.Steps { return remedy.Do("set spec.kubernetes.version: %s", v) }

var dontEmulate = remedy.Do("to continue with an irreversible upgrade, set spec.upgradePolicy.emulate: false")

// Path is the answer.
type Path struct {
	Stops    []string // versions of Kubernetes in order, the wanted one last; empty: nothing runs, or all runs as wanted
	Changes  []Change // of the first stop, components in their order
	Restored bool     // a restore makes the changes, so there are no stops
}

// Change is one component's way.
type Change struct {
	Component string   `json:"component"`
	From      []string `json:"running"` // versions that run, oldest first, as release.As writes them
	To        string   `json:"wanted"`
}

// plane are the components that move one minor version at a time; node those that may be older
// than the API servers (Kubernetes, "Version Skew Policy").
var (
	plane = []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"}
	node  = []string{"kubelet", "kube-proxy"}
)

// seen is a version that runs somewhere.
type seen struct {
	host, component string
	v               *version.Version
	emulated        string // minor version that the program emulates, such as 1.36; empty: none
}

func (s seen) String() string { return fmt.Sprintf("%s runs %s %s", s.host, s.component, s.text()) }

func (s seen) text() string { return release.As("v"+s.v.String(), s.emulated) }

// behaves is the version that a program behaves as. One that emulates 1.36 is not newer than any of its patches or
// candidates, so it counts as the lowest of them.
func (s seen) behaves() *version.Version {
	if v, err := version.NewVersion(s.emulated + ".0-0"); err == nil {
		return v
	}
	return s.v
}

// Find gives the way from what runs to r.To, or a *RefusedError with every reason against it.
func Find(r Request) (Path, error) {
	all, err := running(r)
	if err != nil {
		return Path{}, err
	}
	changes := r.changes(all)
	if len(changes) == 0 {
		return Path{}, nil
	}
	to, err := version.NewSemver(r.To.Kubernetes)
	if err != nil {
		return Path{}, err
	}
	if r.replacedByRestore(to, all) {
		return Path{Changes: changes, Restored: true}, nil
	}
	reasons := r.prerelease(to, all)
	reasons = append(reasons, r.raised(to, all)...)
	reasons = append(reasons, r.backwards(to, withoutNodesAhead(to, all))...)
	reasons = append(reasons, r.heldBackwards(all)...)
	stops, more := r.stops(to, of(all, plane...))
	reasons = append(reasons, more...)
	if len(stops) > 0 {
		stops = r.afterNodesCatchUp(stops, all)
		reasons = append(reasons, r.skew(stops[0], of(all, plane...), of(all, node...))...)
	}
	reasons = append(reasons, r.etcd(of(all, "etcd"), stops)...)
	reasons = append(reasons, r.runtime(of(all, "containerd"))...)
	if len(reasons) > 0 {
		return Path{}, &remedy.RefusedError{Reasons: reasons}
	}
	return Path{Stops: stops, Changes: changes}, nil
}

// running lists what runs, in the order of hosts and components.
func running(r Request) ([]seen, error) {
	var out []seen
	for _, host := range slices.Sorted(maps.Keys(r.Running)) {
		for _, component := range slices.Sorted(maps.Keys(r.Running[host])) {
			v, err := version.NewSemver(r.Running[host][component])
			if err != nil {
				return nil, fmt.Errorf("%s runs %s with an unrecognized version: %w", host, component, err)
			}
			out = append(out, seen{host, component, v, r.Emulating[host][component]})
		}
	}
	return out, nil
}

func of(all []seen, components ...string) []seen {
	return slices.DeleteFunc(slices.Clone(all), func(s seen) bool { return !slices.Contains(components, s.component) })
}

// oldest and newest, by what programs behave as, are nil when nothing runs.
func oldest(all []seen) *seen { return extreme(all, -1) }
func newest(all []seen) *seen { return extreme(all, 1) }

func extreme(all []seen, sign int) *seen {
	var out *seen
	for i, s := range all {
		if out == nil || s.behaves().Compare(out.behaves()) == sign {
			out = &all[i]
		}
	}
	return out
}

// wanted is the version that a component has in a release.
func (r Request) wanted(component string) string {
	if slices.Contains(plane, component) || slices.Contains(node, component) {
		return r.To.Wanted(component, "kubernetes")
	}
	return r.To.Wanted(component, component)
}

func (r Request) changes(all []seen) []Change {
	var out []Change
	for _, component := range slices.Concat([]string{"etcd"}, plane, node, []string{"containerd", "aws-cloud-controller-manager"}) {
		these, from := of(all, component), map[string][]string{}
		slices.SortStableFunc(these, func(a, b seen) int { return a.v.Compare(b.v) })
		for _, s := range these {
			from[r.wantedOf(s)] = append(from[r.wantedOf(s)], s.text())
		}
		for _, to := range slices.Backward(slices.Sorted(maps.Keys(from))) { // Pools can have different versions.
			if running := slices.Compact(from[to]); len(running) > 1 || running[0] != to {
				out = append(out, Change{component, running, to})
			}
		}
	}
	return out
}

// prerelease: a cluster that already runs in the version may continue with it.
func (r Request) prerelease(to *version.Version, all []seen) remedy.Problems {
	there := slices.ContainsFunc(all, func(s seen) bool { return s.v.Equal(to) && slices.Contains(plane, s.component) })
	if to.Prerelease() == "" || r.Prerelease || there {
		return nil
	}
	return remedy.Problems{remedy.Problemf("v%s is a pre-release: it might lose data, and you might be unable to upgrade from it", to).
		With(remedy.Do("to upgrade anyway").Run("clusterctl", "upgrade", r.Spec, "--to", r.To.Kubernetes, "--allow-prerelease"))}
}

// backwards refuses what is older than what runs.
func (r Request) backwards(to *version.Version, all []seen) remedy.Problems {
	s := newest(of(all, slices.Concat(plane, node)...))
	switch {
	case s == nil || !to.LessThan(s.behaves()):
		return nil
	case release.Minor(to) < release.Minor(s.behaves()):
		return remedy.Problems{remedy.Problemf("cannot downgrade to v%s: %s; an older minor version might be unable to read the objects in etcd",
			to, s).With(toVersion("v" + s.v.String())).With(remedy.Do("to undo the upgrade instead, restore the backup from before it"))}
	case !r.Older:
		return remedy.Problems{remedy.Problemf("v%s is a downgrade: %s; the older patch version lacks fixes that the cluster has", to, s).With(r.older())}
	}
	return nil
}

// name writes what release.Minor gives: v1.37.
func name(minor int) string { return fmt.Sprintf("v%d.%d", minor/1000, minor%1000) }

// stops are the versions on the way: one minor at a time, from the oldest that runs.
func (r Request) stops(to *version.Version, plane []seen) (stops []string, reasons remedy.Problems) {
	from := oldest(plane)
	if from == nil || release.Minor(to) <= release.Minor(from.behaves())+1 {
		return []string{r.To.Kubernetes}, nil
	}
	var missing []string
	next := release.Minor(from.behaves()) + 1
	for m := next; m < release.Minor(to); m++ {
		best := r.best(m)
		if best == "" {
			missing = append(missing, name(m))
			continue
		}
		stops = append(stops, best)
	}
	stops = append(stops, r.To.Kubernetes)
	text := fmt.Sprintf("cannot upgrade directly to v%s: %s; minor versions cannot be skipped, so the next version must be %s", to, from, name(next))
	switch {
	case len(missing) > 0:
		return nil, remedy.Problems{remedy.Problemf("%s; this clusterctl does not support %s", text, strings.Join(missing, " and ")).With(remedy.Do("upgrade to the intermediate versions with an older release of clusterctl"))}
	case !r.Chain:
		return nil, remedy.Problems{remedy.Problemf("%s; the upgrade path is %s", text, strings.Join(stops, ", ")).With(r.steps(stops))}
	}
	return stops, nil
}

// steps is how a way over several minor versions is gone.
func (r Request) steps(stops []string) remedy.Steps {
	if r.Emulate {
		return toVersion(stops[0])
	}
	return toVersion(stops[0]).After("to take only the first step, ").
		Then("to take all steps in one run").Run("clusterctl", "upgrade", r.Spec, "--to", r.To.Kubernetes, "--chain")
}

// best is the newest supported version of a minor version.
func (r Request) best(minor int) string {
	var out *version.Version
	for _, text := range r.Supported {
		v, err := version.NewSemver(text)
		if err == nil && release.Minor(v) == minor && v.Prerelease() == "" && (out == nil || out.LessThan(v)) {
			out = v
		}
	}
	if out == nil {
		return ""
	}
	return "v" + out.String()
}

// skew refuses to move API servers further from a node than it may be behind them.
func (r Request) skew(stop string, planes, nodes []seen) remedy.Problems {
	to, err := version.NewSemver(stop)
	if err != nil {
		return remedy.Explain(err)
	}
	var out remedy.Problems
	now := to
	if s := oldest(planes); s != nil {
		now = s.behaves()
	}
	for _, s := range nodes {
		if behind := release.Minor(to) - release.Minor(s.v); behind > spec.NodeSkew {
			out = append(out, remedy.Problemf("cannot upgrade to v%s: %s; the node would be %d minor versions behind, but the maximum version skew is %d", to, s, behind, spec.NodeSkew).
				With(remedy.Do("upgrade the node to the current API server version first").Run("clusterctl", "upgrade", r.Spec, "--to", cmp.Or(r.best(release.Minor(now)), "VERSION"))))
		}
	}
	return out
}

// withEtcd leads to the release whose etcd runs already: an upgrade begins with etcd.
func (r Request) withEtcd(have *version.Version) remedy.Steps {
	for _, v := range r.Supported {
		known, err := release.For(v)
		if err != nil {
			continue
		}
		if etcd, err := version.NewSemver(known.Version("etcd")); err == nil && release.Minor(etcd) == release.Minor(have) {
			return toVersion(v)
		}
	}
	return remedy.Do("use a newer release of clusterctl")
}

// firstTo36 is the first etcd 3.5 that etcd 3.6 can follow (etcd, "Upgrade etcd from v3.5 to v3.6").
const firstTo36 = "3.5.26"

// etcd refuses what etcd cannot: back, more than one minor at a time, and 3.6 on an early 3.5.
func (r Request) etcd(members []seen, stops []string) remedy.Problems {
	low, high := oldest(members), newest(members)
	if low == nil || len(stops) > 1 { // over several stops, each is judged when it is next
		return nil
	}
	to, err := version.NewSemver(r.wanted("etcd"))
	if err != nil {
		return remedy.Explain(err)
	}
	switch {
	case release.Minor(to) < release.Minor(high.v) && r.To.Former != nil:
		return remedy.Problems{remedy.Problemf("spec.upgradePolicy.emulate requests a reversible upgrade, but %s already runs etcd %s, which cannot be rolled back",
			high.host, high.text()).With(dontEmulate)}
	case release.Minor(to) < release.Minor(high.v):
		return remedy.Problems{remedy.Problemf("%s, but Kubernetes %s comes with etcd v%s; etcd cannot be downgraded to an older minor version", high, r.To.Kubernetes, to).With(r.withEtcd(high.v))}
	case to.LessThan(high.v) && !r.Older:
		return remedy.Problems{remedy.Problemf("%s, but installing Kubernetes %s would downgrade etcd to v%s", high, r.To.Kubernetes, to).With(r.older())}
	case release.Minor(to) > release.Minor(low.v)+1:
		return remedy.Problems{remedy.Problemf("%s, but the target release has etcd v%s; etcd must be upgraded one minor version at a time", low, to)}
	case release.Minor(low.v) == 3005 && release.Minor(to) == 3006 && low.v.LessThan(version.Must(version.NewSemver(firstTo36))):
		return remedy.Problems{remedy.Problemf("%s, but etcd can be upgraded to v%s only from v%s or later", low, to, firstTo36)}
	}
	return nil
}

// runtime refuses an older container runtime: it may not read what the newer one wrote.
func (r Request) runtime(all []seen) remedy.Problems {
	high := newest(all)
	to, err := version.NewSemver(cmp.Or(r.wanted("containerd"), "v0.0.0"))
	if high == nil || err != nil || !to.LessThan(high.v) || r.Older {
		return nil
	}
	return remedy.Problems{remedy.Problemf("%s, but installing Kubernetes %s would downgrade containerd to v%s", high, r.To.Kubernetes, to).With(r.older())}
}
