package release

import (
	"fmt"
	"runtime/debug"

	"clusterctl/provision/remedy"
)

// Cluster format versions. Add one, with a migration, when an older clusterctl would undo or misread what this one writes
// to hosts or to the state.
const (
	Format1 = 1 // clusters that record no format
	Format2 = 2
	Format3 = 3
	Format4 = 4 // only clusters that were adopted from kubeadm had this format
	Format5 = 5
	Format6 = 6
	Format7 = 7
	Format8 = 8
	Format9 = 9 // the record lists the defaults that the cluster lacks

	Format10 = 10 // hosts filter the pod network's tunnel port
	Format11 = 11 // nodes learn the peers of that filter from the API

	NewestFormat = Format11 // of every cluster that this clusterctl changes; it cannot change a newer one
)

// Format is a cluster's format record, stored in its state and on each host. Loading it migrates it; see Stored.
type Format struct {
	Version int    `json:"version"`        // newest format that has been applied to the cluster
	Created int    `json:"created"`        // format at creation; only migrations read it
	Tool    string `json:"tool,omitempty"` // clusterctl version that first applied Version

	Kept    Defaults `json:"kept,omitzero"`    // stay off until the spec turns them on
	Pending Defaults `json:"pending,omitzero"` // stay off until a run applies them
}

// NewFormat returns the record of a cluster that this clusterctl creates.
func NewFormat() Format {
	return Format{Version: NewestFormat, Created: NewestFormat, Tool: ToolVersion()}
}

// AdoptedFormat returns the record of a cluster from kubeadm. Finalizing the adoption applies its pending defaults.
func AdoptedFormat() Format {
	f := NewFormat()
	f.Pending = Networkd | CorruptionChecks | Isolation | KubeadmGroups | EtcdPorts | TunnelFilter
	return f
}

// Lacks reports whether a default is off in the cluster.
func (f Format) Lacks(d Defaults) bool { return (f.Kept | f.Pending).Has(d) }

// Check returns an error if the cluster is too new for this clusterctl to change.
func (f Format) Check() error {
	if f.Version <= NewestFormat {
		return nil
	}
	err := fmt.Errorf("the cluster was modified by a newer release of clusterctl; the cluster uses configuration format version %d, but this release supports only up to version %d", f.Version, NewestFormat)
	if f.Tool == "" {
		return remedy.With(err, remedy.Do("upgrade to a release that supports configuration format version %d", f.Version))
	}
	return remedy.With(err, remedy.Do("upgrade this binary to version %s or later", f.Tool))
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
