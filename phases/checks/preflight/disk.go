package preflight

import (
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/remedy"
)

var freeSpace = remedy.Do("free up space on that file system, or enlarge it")

const (
	// dataSpace is the free space that each data directory needs. etcd allocates its write-ahead log in files of 64 MB.
	dataSpace = 256 * mib
	minInodes = 1000
)

// fileSystem is a file system with those of the cluster's directories that are on it.
type fileSystem struct {
	dirs []string
	need int64 // free bytes
}

// fileSystems groups the host's directories by mount point. Installing needs a fifth more than the bundle's size, because
// the old version stays until the new one works, and room for images and logs.
func (m machine) fileSystems() []fileSystem {
	dirs := []string{m.installDir(), "/var/lib"}
	if m.member() {
		dirs = append(dirs, components.EtcdDataDir)
	}
	if m.node() {
		dirs = append(dirs, observe.ImageDir, observe.KubeletDir, observe.LogDir, observe.PodLogDir)
	}
	var out []fileSystem
	for i, dir := range dirs {
		mount, known := m.report.DiskMount[dir]
		at := slices.IndexFunc(out, func(f fileSystem) bool { return m.report.DiskMount[f.dirs[0]] == mount })
		switch {
		case !known:
		case at >= 0:
			out[at].dirs = append(out[at].dirs, dir)
		case i < 2:
			out = append(out, fileSystem{[]string{dir}, m.missing() + m.missing()/5 + gib})
		default:
			out = append(out, fileSystem{[]string{dir}, dataSpace})
		}
	}
	return out
}

// installDir is the directory whose file system receives the binaries.
func (m machine) installDir() string {
	if mount, known := m.report.DiskMount[components.InstallDir]; known && mount != m.report.DiskMount["/opt"] {
		return components.InstallDir
	}
	return "/opt"
}

// disk checks free space and inodes on each file system that holds the cluster's data.
func disk(m machine) []Finding {
	if _, ok := m.report.DiskFreeKiB["/opt"]; !ok {
		return warning(remedy.Do("check with").Run("df", "/var/lib", "/opt"), "the free space of /opt and /var/lib could not be read")
	}
	var out []Finding
	for _, f := range m.fileSystems() {
		found := f.shortage(m)
		if len(found) > 0 && !f.blocks(m) {
			found[0].Severity = SeverityWarning
		}
		out = append(out, found...)
	}
	if len(out) == 0 && m.node() {
		return pressure(m)
	}
	return out
}

func (f fileSystem) shortage(m machine) []Finding {
	dir, names := f.dirs[0], strings.Join(f.dirs, ", ")
	free, inodes, mount := m.report.DiskFreeKiB[dir]*1024, m.report.Inodes[dir], m.report.DiskMount[dir]
	purpose, effect := "", ""
	if names != mount {
		purpose = " for " + names
	}
	if slices.Contains(f.dirs, components.EtcdDataDir) {
		effect = "; etcd crashes if this file system fills up"
	}
	switch {
	case free < f.need:
		return failure(freeSpace, "the file system mounted at %s has only %s free, but %s is needed%s%s", mount, size(free), size(f.need), purpose, effect)
	case inodes.Total > 0 && inodes.Free < minInodes:
		return failure(deleteFiles(mount), "the file system mounted at %s has only %d free inodes, but %d are needed%s%s", mount, inodes.Free, minInodes, purpose, effect)
	}
	return nil
}

// DiskIsFull reports whether writes already fail on a file system with the cluster's data, or are about to.
func DiskIsFull(r observe.Report) bool {
	const fewKiB, fewInodes = 16 << 10, 10
	for dir, free := range r.DiskFreeKiB {
		if inodes := r.Inodes[dir]; free < fewKiB || inodes.Total > 0 && inodes.Free < fewInodes {
			return true
		}
	}
	return false
}

func deleteFiles(mount string) remedy.Steps {
	return remedy.Do("delete unused files").Then("to list the directories with the most files").RunScript("du --inodes -x %s | sort -n | tail", mount)
}

// blocks reports whether a shortage stops the run. A host that is already in the cluster must not block repairs, unless
// the run installs binaries or images on this file system.
func (f fileSystem) blocks(m machine) bool {
	if !m.ours() {
		return true
	}
	target := slices.Contains(f.dirs, m.installDir()) || slices.Contains(f.dirs, observe.ImageDir)
	return target && (m.in.Installs == nil || m.in.Installs(m.host))
}

// pressure compares the kubelet's file systems with its default eviction thresholds.
func pressure(m machine) []Finding {
	find, pending := failure, m.missing()
	if m.in.ClusterUID != "" {
		find, pending = warning, 0
	}
	threshold := m.report.Facts().EvictionPercent()
	for _, dir := range []string{observe.ImageDir, observe.KubeletDir} {
		percent := threshold
		if dir == observe.KubeletDir {
			percent = min(threshold, 10)
		}
		total, free, mount := m.report.DiskKiB[dir]*1024, max(m.report.DiskFreeKiB[dir]*1024-pending, 0), m.report.DiskMount[dir]
		if least := total / 100 * percent; free < least {
			has, when := "has", ""
			if pending > 0 {
				has, when = "would have", " after the installation"
			}
			return find(freeSpace, "the file system mounted at %s %s only %s of %s free%s; the kubelet reports DiskPressure and evicts pods if less than %d%% (%s) is free",
				mount, has, size(free), size(total), when, percent, size(least))
		}
		if inodes, percent := m.report.Inodes[dir], min(threshold, 5); inodes.Free < inodes.Total/100*percent {
			return find(deleteFiles(mount), "the file system mounted at %s has only %d of %d inodes free; the kubelet reports DiskPressure and evicts pods if less than %d%% are free",
				mount, inodes.Free, inodes.Total, percent)
		}
	}
	return nil
}
