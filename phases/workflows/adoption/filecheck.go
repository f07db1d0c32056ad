package adoption

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/components/resource"
	"clusterctl/phases/checks/check"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/fileuse"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// kubeadmFiles is the check that finds the users of the files that an adoption changes.
const kubeadmFiles = "kubeadm-files"

func rollsBack(in check.Input) bool { return in.Cluster.AdoptionStep == cluster.RollBack }

func changesKubeadmFiles(in check.Input) bool {
	return in.Cluster.StartsAdoption() || in.Cluster.AdoptionStep == cluster.Finalize || rollsBack(in)
}

// fileChange is what happens to some paths of a host.
type fileChange struct {
	effect string // follows "which"
	paths  []string
	blocks bool // if a component uses one of the paths
	// blocksLater is set if a component that uses one of the paths will block finalizing.
	blocksLater bool
	// namedOnly omits the users that name only the directory of a path.
	namedOnly bool
}

func fileUsers(ctx context.Context, in check.Input) (out []finding.Finding, err error) {
	var workloads []fileuse.User
	if in.Observed.APIError == nil {
		brief, cancel := timescale.WithIdleTimeout(ctx, check.ReadinessTimeout)
		defer cancel()
		if workloads, err = fileuse.Workloads(brief, in.Kube); err != nil {
			out = check.Unchecked("", "the volumes of workloads", err)
		}
	}
	found, err := check.OnNodes(ctx, in, func(h inventory.Host, handle host.Host) ([]finding.Finding, error) {
		here := slices.DeleteFunc(slices.Clone(workloads), func(u fileuse.User) bool { return u.Node != "" && u.Node != h.Name })
		return fileUsersOn(ctx, in, h, fileuse.On(handle), here)
	})
	return append(out, found...), err
}

func fileUsersOn(ctx context.Context, in check.Input, h inventory.Host, files *fileuse.Files, workloads []fileuse.User) (out []finding.Finding, err error) {
	scope := forwardChanges
	if rollsBack(in) {
		scope = rollbackChanges
	}
	changes, settings, err := scope(ctx, in, h, files)
	if err != nil {
		return nil, err
	}
	jobs, err := files.HostUsers(ctx)
	if err != nil {
		return nil, err
	}
	ours := slices.Concat(in.Observed.Reports[h.Name].Recorded, in.Cluster.Adoption.Host(h.Name).Masks)
	jobs = slices.DeleteFunc(jobs, func(u fileuse.User) bool { // These files are clusterctl's, or it hides them.
		return slices.ContainsFunc([]string{u.Name, adoption.MaskPath(u.Name), components.UnitDir + "/" + path.Base(u.Name)}, func(file string) bool {
			return adoption.IsStandard(file) || slices.Contains(ours, file) || strings.HasPrefix(path.Base(file), "clusterctl-")
		})
	})
	for _, change := range changes {
		for _, file := range change.paths {
			files.Assume(file, "") // What it names now no longer matters.
		}
		jobs = slices.DeleteFunc(jobs, func(u fileuse.User) bool { return slices.Contains(change.paths, u.Name) })
	}
	users := slices.Concat(settings, jobs, workloads)
	if err := files.Follow(ctx, users); err != nil {
		return nil, err
	}
	for _, u := range users {
		for _, change := range changes {
			if f, affected := change.affects(u, files); affected && !slices.ContainsFunc(out, f.Equal) {
				out = append(out, f)
			}
		}
	}
	return out, nil
}

// forwardChanges returns what an adoption and finalizing do to a host's files, and the settings that apply afterwards.
func forwardChanges(ctx context.Context, in check.Input, h inventory.Host, files *fileuse.Files) ([]fileChange, []fileuse.User, error) {
	n, finalizing := in.Cluster.Node(h), in.Cluster.AdoptionStep == cluster.Finalize
	var moved, exchanged, overwritten, deleted []string
	for s := range engine.Each(in.Planned) {
		switch file := s.Key.Name; {
		case s.Key.Host != h.Name, resource.Own(file), adoption.IsSharedKey(file):
		case s.Have.Digest == resource.StaticPod:
			moved = append(moved, adoption.Manifest(strings.TrimSuffix(file, ".service")))
		case !check.Overwrites(s):
		case adoption.IsStandard(file), check.IsTool(file): // The new file serves the same purpose.
			exchanged = append(exchanged, file)
		case !slices.Contains(in.Observed.Reports[h.Name].Recorded, file):
			overwritten = append(overwritten, file)
		}
	}
	for _, r := range adoption.LeftoverFiles(n) {
		deleted = append(deleted, r.Key().Name)
	}
	err := files.Stat(ctx, slices.Concat(moved, exchanged, overwritten, deleted)...)
	if in.Cluster.Adoption.Stage != state.Finalizing { // Otherwise, they may be hidden.
		deleted = slices.DeleteFunc(deleted, func(file string) bool { return !files.Exists(file) })
	}
	for file, text := range fileuse.SpecFiles(n) {
		files.Assume(file, text)
	}
	return []fileChange{
		{effect: "the adoption removes", paths: moved, blocks: true},
		{effect: "the adoption replaces", paths: overwritten, blocks: true},
		{effect: "the adoption replaces", paths: exchanged},
		{effect: "finalizing deletes", paths: deleted, blocks: finalizing, blocksLater: !finalizing},
	}, fileuse.Settings(n), err
}

// rollbackChanges returns the files that a rollback deletes from a host, and the settings that apply afterwards.
func rollbackChanges(ctx context.Context, in check.Input, h inventory.Host, files *fileuse.Files) ([]fileChange, []fileuse.User, error) {
	recorded := in.Observed.Reports[h.Name].Recorded
	var copies []string
	for _, file := range recorded {
		copies = append(copies, resource.ForeignDir+file)
		files.Assume(file, "")
	}
	err := files.Stat(ctx, slices.Concat(recorded, copies)...)
	needed := in.Cluster.Adoption.Host(h.Name).Files
	deleted := slices.DeleteFunc(slices.Clone(recorded), func(file string) bool {
		return !files.Exists(file) || files.Exists(resource.ForeignDir+file) || slices.Contains(needed, file) // rollbackNeeds checks these.
	})
	return []fileChange{{effect: "the rollback deletes", paths: deleted, blocks: true, namedOnly: true}},
		[]fileuse.User{{Name: "kubeadm's configuration", Kind: fileuse.Component, Paths: needed}}, err
}

// affects returns the finding about a user of the changed paths.
func (c fileChange) affects(u fileuse.User, files *fileuse.Files) (f finding.Finding, affected bool) {
	var named, nearby, through, successors []string
	for _, file := range c.paths {
		i := slices.IndexFunc(u.Paths, func(used string) bool { return files.Reaches(used, file) })
		switch {
		case i >= 0:
			named, through, successors = append(named, asWritten(u.Paths[i], file)), append(through, u.Through[u.Paths[i]]), append(successors, adoption.Successor(file))
		case u.Kind != fileuse.Component && !c.namedOnly:
			if written := inUsedDirectory(u, file, files); written != "" {
				nearby = append(nearby, written)
			}
		}
	}
	f = finding.Finding{Check: "kubeadm-files", Severity: finding.SeverityWarning, Remedy: remedy.Do("point it at a file that stays").Then("docs/guides/kubeadm.md lists clusterctl's files")}
	if u.Kind == fileuse.Workload {
		f.Check = "workloads"
	}
	if len(named) == 0 {
		f.Message = fmt.Sprintf("%s uses a directory from which %s %s", u.Name, c.effect, somePaths(nearby))
		return f, len(nearby) > 0
	}
	user := u.Name
	if through = slices.DeleteFunc(through, func(file string) bool { return file == "" || file == u.Name }); len(through) > 0 {
		user += ", through " + somePaths(through) + ","
	}
	f.Message = fmt.Sprintf("%s uses %s, which %s", user, somePaths(named), c.effect)
	if !slices.Contains(successors, "") {
		f.Remedy = remedy.Do("while the adoption is open, point it at %s for both the certificate and the key", somePaths(successors))
	}
	if c.blocks && u.Kind == fileuse.Component {
		f.Severity = finding.SeverityError
	}
	if c.blocksLater && u.Kind == fileuse.Component {
		f.Message += `; this will block "adopt --finalize"`
	}
	return f, true
}

// asWritten names a changed file. If its user reaches it through a link, the user's path comes first.
func asWritten(used, file string) string {
	if fileuse.Within(used, file) {
		return file
	}
	return fmt.Sprintf("%s (linked with %s)", used, file)
}

// inUsedDirectory returns the path of a file below a directory that the user names, or "". It ignores general
// directories, such as /etc and the kubelet's, which many agents mount for other files.
func inUsedDirectory(u fileuse.User, file string, files *fileuse.Files) string {
	for dir := path.Dir(file); fileuse.Within(dir, components.KubernetesDir, "/etc/containerd"); dir = path.Dir(dir) {
		if i := slices.IndexFunc(u.Paths, func(used string) bool { return files.Target(used) == files.Target(dir) }); i >= 0 {
			return path.Join(u.Paths[i], strings.TrimPrefix(file, dir))
		}
	}
	return ""
}

// somePaths lists the first distinct paths, and counts the others.
func somePaths(paths []string) string {
	return prose.AtMost(4, slices.Compact(slices.Sorted(slices.Values(paths))))
}
