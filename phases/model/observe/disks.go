package observe

import (
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/components"
)

// Data directories of a node that may be file systems of their own.
const (
	ImageDir   = "/var/lib/containerd"
	KubeletDir = "/var/lib/kubelet"
	LogDir     = "/var/log"
	PodLogDir  = "/var/log/pods"
)

// Inodes counts the inodes of a file system. Total is zero if it has no fixed number.
type Inodes struct{ Total, Free int64 }

// inodes reads df's line for the directory at an index of the section "dirs".
func (r raw) inodes(i int) Inodes {
	if table := r.sections["inodes"]; len(table) == len(r.sections["dirs"])+1 {
		if f := strings.Fields(table[i+1]); len(f) >= 6 {
			return Inodes{Total: number(f[1]), Free: number(f[3])}
		}
	}
	return Inodes{}
}

// disks reads size, free space and mount options of the directories that things are installed to. One
// that does not exist yet has those of the nearest that does.
func (r raw) disks(rep *Report) {
	rep.DiskSync, rep.Inodes = r.sync(), map[string]Inodes{}
	rep.DiskKiB, rep.DiskFreeKiB, rep.DiskMount, rep.Mounts = map[string]int64{}, map[string]int64{}, map[string]string{}, map[string]string{}
	options := mountOptions(r.files["/proc/self/mountinfo"])
	dirs, table := r.sections["dirs"], r.sections["disk"]
	if len(table) != len(dirs)+1 { // df's heading, then one line for each
		return
	}
	all, free, mounts := map[string]int64{}, map[string]int64{}, map[string]string{}
	for i, dir := range dirs {
		// file system, blocks, used, available, capacity, mount point
		if f := strings.Fields(table[i+1]); len(f) >= 6 {
			all[dir], free[dir], mounts[dir] = number(f[1]), number(f[3]), f[5]
		}
	}
	for _, dir := range []string{"/", "/var/lib", "/opt", "/etc", "/usr/local/bin", components.EtcdDataDir, ImageDir, KubeletDir, LogDir, PodLogDir, components.CNIBinDir, components.InstallDir} {
		near := dir
		for mounts[near] == "" && near != "/" {
			near = path.Dir(near)
		}
		if mount, ok := mounts[near]; ok {
			rep.DiskKiB[dir], rep.DiskFreeKiB[dir], rep.DiskMount[dir], rep.Mounts[dir] = all[near], free[near], mount, options[mount]
			rep.Inodes[dir] = r.inodes(slices.Index(dirs, near))
		}
	}
}

// sync reads how long one of ten writes took: "20480 bytes (20 kB, 20 KiB) copied, 0.0232 s, 882 kB/s".
func (r raw) sync() time.Duration {
	for _, line := range r.sections["sync"] {
		if _, rest, ok := strings.Cut(line, " copied, "); ok {
			seconds, _ := strconv.ParseFloat(strings.Fields(rest)[0], 64) // zero: not measured
			return time.Duration(seconds / 10 * float64(time.Second))
		}
	}
	return 0
}

// mountOptions reads options by mount point (proc_pid_mountinfo(5): the fields 5 and 6). Of those mounted one over the
// other the last counts. A file system that the kernel made read-only after an error says so in the last field alone, ext4
// with a word of its own (linux, fs/ext4/super.c: _ext4_show_options).
func mountOptions(lines []string) map[string]string {
	out := map[string]string{}
	for _, line := range lines {
		if f := strings.Fields(line); len(f) >= 6 {
			out[f[4]] = f[5]
			if own := strings.Split(f[len(f)-1], ","); slices.Contains(own, "ro") || slices.Contains(own, "emergency_ro") {
				out[f[4]] += ",ro"
			}
		}
	}
	return out
}
