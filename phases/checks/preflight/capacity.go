package preflight

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/provision/remedy"
)

// Sizes in bytes.
const (
	mib = 1 << 20
	gib = 1 << 30
)

// Least memory in MiB. kubeadm asks for 1700 on control planes.
const (
	controlPlaneMemory = 1700
	workerMemory       = 700
)

func memory(m machine) []Finding {
	least, role := int64(workerMemory), "a worker"
	if m.controlPlane() {
		least, role = controlPlaneMemory, "a control plane"
	}
	if !m.node() {
		role = "an etcd host"
	}
	have := m.report.MemoryKiB / 1024
	if have >= least {
		return nil
	}
	return failure(remedy.Do("give the host more memory"), "the host has %d MiB of memory, but %s needs %d MiB", have, role, least)
}

func cpus(m machine) []Finding {
	if !m.controlPlane() || m.report.CPUs >= 2 {
		return nil
	}
	return warning(remedy.Do("give the host at least 2 CPUs"), "the host has %d CPU, so etcd and the API server will be slow and may time out", m.report.CPUs)
}

func size(bytes int64) string {
	if bytes < gib {
		return fmt.Sprintf("%d MiB", bytes/mib)
	}
	return fmt.Sprintf("%.1f GiB", float64(bytes)/gib)
}

// slowSync is what etcd bears (etcd, "Hardware recommendations" and FAQ: the 99th percentile of wal_fsync below 10 ms).
const slowSync = 10 * time.Millisecond

func diskSpeed(m machine) []Finding {
	if !m.member() || m.report.DiskSync <= slowSync {
		return nil
	}
	return warning(remedy.Do("move /var/lib/etcd to a dedicated or faster disk"), "a synchronous write takes %d ms: etcd needs less than %d ms to keep its leader under load",
		m.report.DiskSync.Milliseconds(), slowSync.Milliseconds())
}

func noexec(m machine) []Finding {
	var do = remedy.Do("remount the file system without noexec, and remove that option from /etc/fstab")
	out := mounted(m, "noexec", do, slices.Compact([]string{"/opt", m.installDir(), "/var/lib"})...)
	if m.node() && m.report.DiskMount[components.CNIBinDir] != m.report.DiskMount["/opt"] {
		out = append(out, m.onlyIfNew(mounted(m, "noexec", do, components.CNIBinDir))...)
	}
	return out
}

func readOnly(m machine) []Finding {
	var do = remedy.Do("check dmesg for disk errors, then remount the file system read-write").
		Then("if the root file system is read-only by design, mount a writable file system at this path")
	dirs := []string{"/etc", "/opt", "/usr/local/bin", "/var/lib"}
	out := mounted(m, "ro", do, dirs...)
	for _, f := range m.fileSystems() {
		if !slices.Contains(dirs, f.dirs[0]) {
			out = append(out, m.onlyIfNew(mounted(m, "ro", do, f.dirs[0]))...)
		}
	}
	return out
}

// onlyIfNew turns errors into warnings on a host of the cluster, because its failed disk must not block repairs of other
// hosts. doctor still reports them as errors.
func (m machine) onlyIfNew(found []Finding) []Finding {
	for i := range found {
		if m.ours() {
			found[i].Severity, found[i].Damage = SeverityWarning, true
		}
	}
	return found
}

// mounted finds directories on file systems that have a mount option.
func mounted(m machine, option string, do remedy.Steps, dirs ...string) []Finding {
	var out []Finding
	for _, dir := range dirs {
		if slices.Contains(strings.Split(m.report.Mounts[dir], ","), option) {
			out = append(out, failure(do, "%s is on a file system mounted with the %s option (mount point %s)", dir, option, m.report.DiskMount[dir])...)
		}
	}
	return out
}

// missing is how many bytes this run installs on the host.
func (m machine) missing() int64 { return max(m.in.Need-m.in.Installed[m.host.Name], 0) }
