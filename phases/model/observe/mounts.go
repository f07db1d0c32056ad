package observe

import (
	"cmp"
	"strings"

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
