package release

import (
	"fmt"
	"runtime/debug"

	"clusterctl/provision/remedy"
)

// Cluster format versions. Add one when an older clusterctl would undo or misread what this one writes to hosts or to
// the state, or when a default changes for new clusters.
const (
	Format1 = 1 // clusters that record no format
	Format2 = 2
	Format3 = 3 // a rollout stops if a workload does not recover
	Format4 = 4 // the state has an adoption record; only clusters that were adopted from kubeadm have this format
	Format5 = 5 // the cloud integration defaults to revision 2
	Format6 = 6 // clusterctl configures ufw, SELinux and systemd-networkd
	Format7 = 7 // etcd runs its corruption checks
	Format8 = 8 // stricter OIDC groups, host programs, etcd ports and drains of control planes

	CurrentFormat = Format3 // of every cluster that this clusterctl changes, at least
	NewestFormat  = Format8 // of a cluster that this clusterctl creates; it cannot change a newer one
)

// Format is a cluster's format record, stored in its state and on each host. The zero value means Format1.
type Format struct {
	Version int    `json:"version"`        // newest format that has been applied to the cluster
	Created int    `json:"created"`        // format at creation; it never changes
	Tool    string `json:"tool,omitempty"` // clusterctl version that first applied Version
}

// NewFormat returns the record of a cluster that this clusterctl creates.
func NewFormat() Format {
	return Format{Version: NewestFormat, Created: NewestFormat, Tool: ToolVersion()}
}

// AdoptedFormat returns the record of a cluster from kubeadm. Its workloads already run, so it lacks the later defaults.
func AdoptedFormat() Format {
	return Format{Version: Format4, Created: Format3, Tool: ToolVersion()}
}

// CreatedSince reports whether the cluster was created with the given format or a later one.
// A new default that would affect running workloads must depend on it.
func (f Format) CreatedSince(format int) bool { return max(f.Created, Format1) >= format }

// Upgraded returns the record after this clusterctl has changed the cluster. It never lowers the version.
func (f Format) Upgraded() Format {
	if f.Version >= CurrentFormat {
		return f
	}
	return Format{Version: CurrentFormat, Created: max(f.Created, Format1), Tool: ToolVersion()}
}

// Check returns an error if the cluster is too new for this clusterctl to change.
func (f Format) Check() error {
	if f.Version <= NewestFormat {
		return nil
	}
	err := fmt.Errorf("the cluster was modified by a newer release of clusterctl; the cluster uses configuration format version %d, but this release supports only up to version %d", f.Version, NewestFormat)
	if f.Tool == "" {
		return remedy.With(err, "upgrade to a release that supports configuration format version %d", f.Version)
	}
	return remedy.With(err, "upgrade this binary to version %s or later", f.Tool)
}

// toolVersion is set by the linker in packaged builds.
var toolVersion string

// ToolVersion returns the version of this clusterctl, or "" if the build did not record one.
func ToolVersion() string {
	if info, ok := debug.ReadBuildInfo(); ok && toolVersion == "" && info.Main.Version != "(devel)" {
		return info.Main.Version
	}
	return toolVersion
}
