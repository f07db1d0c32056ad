package check

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/fileuse"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// SpecFiles is the check that finds the files which the spec names, but does not install.
const SpecFiles = "spec-files"

// specFiles names such files when an adoption starts, and when a new node lacks one that another node has.
func specFiles(ctx context.Context, in Input) ([]finding.Finding, error) {
	c := in.Cluster
	nodes := c.Inventory.Nodes()
	running := slices.DeleteFunc(slices.Clone(nodes), func(h inventory.Host) bool { return !c.IsNode(h.Name) })
	if c.Spec.Spec.Provider.SSH == nil || len(running) == 0 || len(running) == len(nodes) && !c.StartsAdoption() {
		return nil, nil
	}
	return OnNodes(ctx, in, func(h inventory.Host, handle host.Host) ([]finding.Finding, error) {
		var users []fileuse.User
		var err error
		lack := "new hosts will not have"
		switch {
		case c.StartsAdoption():
			users, err = unmanagedFiles(ctx, c, h, fileuse.On(handle))
		case !c.IsNode(h.Name):
			peer := max(0, slices.IndexFunc(running, func(other inventory.Host) bool { return other.Role == h.Role && other.Pool == h.Pool }))
			lack = "this host does not have"
			users, err = missingFiles(ctx, in, h, running[peer], fileuse.On(handle))
		}
		if err != nil {
			return Unchecked(h.Name, "the files that the spec names", err), nil
		}
		return lackingFiles(users, lack), nil
	})
}

func lackingFiles(users []fileuse.User, lack string) (out []finding.Finding) {
	for _, u := range users {
		if len(u.Paths) > 0 {
			out = append(out, finding.Finding{Check: "spec-files", Severity: finding.SeverityWarning,
				Message: fmt.Sprintf("%s refers to %s, which %s", u.Name, strings.Join(u.Paths, ", "), lack),
				Remedy:  remedy.Do("install the files with spec.host.files or spec.host.packages, or copy them to each host before you add it")})
		}
	}
	return out
}

// unmanagedFiles returns the settings of a node with the paths that exist in files, and that clusterctl does not install.
func unmanagedFiles(ctx context.Context, c *cluster.Model, h inventory.Host, files *fileuse.Files) ([]fileuse.User, error) {
	record, err := c.Record(h)
	if err != nil {
		return nil, err
	}
	installed, users := record.Paths, fileuse.Settings(c.Node(h))
	for _, file := range installed {
		files.Assume(file, "")
	}
	for file, text := range fileuse.SpecFiles(c.Node(h)) {
		installed = append(installed, file)
		files.Assume(file, text)
	}
	err = files.Follow(ctx, users)
	for i, u := range users {
		users[i].Paths = slices.DeleteFunc(u.Paths, func(used string) bool {
			return !files.Exists(used) || fileuse.Within(used, "/dev", "/proc", "/run", "/sys", "/var/log", "/var/run", components.CNIConfDir) ||
				slices.ContainsFunc(installed, func(file string) bool { return fileuse.Within(file, used) })
		})
	}
	return users, err
}

// missingFiles returns the settings of a new node with the paths that only its peer has.
func missingFiles(ctx context.Context, in Input, h, peer inventory.Host, own *fileuse.Files) ([]fileuse.User, error) {
	handle, err := in.Hosts.Get(peer.Name)
	if err != nil {
		return nil, err
	}
	users, err := unmanagedFiles(ctx, in.Cluster, h, fileuse.On(handle))
	for i := 0; i < len(users) && err == nil; i++ {
		err = own.Stat(ctx, users[i].Paths...)
		users[i].Paths = slices.DeleteFunc(users[i].Paths, own.Exists)
	}
	return users, err
}
