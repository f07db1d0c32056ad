package observe

import (
	"cmp"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/components/linux"
)

// VolumeDir holds the volumes of the local-path provisioner.
const VolumeDir = linux.LocalVolumeDir

// UndeclaredMounts lists the mounts that held a host's data at the last healthy run, and that nothing else declares.
const UndeclaredMounts = "/var/lib/clusterctl/mounts"

// MissingMounts describes the file systems that /etc/fstab, an enabled mount unit or UndeclaredMounts names, and that
// are not mounted.
type MissingMounts struct {
	Undeclared []string          // the points from UndeclaredMounts
	Points     []string          // without symbolic links
	Resolved   map[string]string // the data directories without symbolic links; nil if Points is empty
}

func (r raw) missingMounts() (out MissingMounts) {
	if out.Points = r.sections["unmounted"]; len(out.Points) > 0 {
		out.Resolved, out.Undeclared = map[string]string{}, r.sections["undeclared"]
	}
	for _, line := range r.sections["resolved"] {
		if dir, resolved, ok := strings.Cut(line, "\t"); ok && out.Resolved != nil {
			out.Resolved[dir] = resolved
		}
	}
	return out
}

// Hiding returns a missing mount that would hold a directory or a part of it, or "".
func (m MissingMounts) Hiding(dir string) string {
	dir = cmp.Or(m.Resolved[dir], dir) + "/"
	for _, point := range m.Points {
		if strings.HasPrefix(dir, point+"/") || strings.HasPrefix(point+"/", dir) {
			return point
		}
	}
	return ""
}

// CoveringMount is a mount under which a host has newer etcd data than is visible. The zero value means that there is none.
type CoveringMount struct {
	Point   string
	Written time.Time // of the covered data
}

func (r raw) coveringMount() CoveringMount {
	seconds, point, found := strings.Cut(r.section("covered"), " ")
	if !found {
		return CoveringMount{}
	}
	return CoveringMount{point, time.Unix(number(seconds), 0).UTC()}
}

// HidesEtcd reports whether a missing or a covering mount keeps etcd's data out of sight.
func (r Report) HidesEtcd() bool {
	return r.CoveringMount.Point != "" || r.MissingMounts.Hiding(components.EtcdMemberDir) != ""
}
