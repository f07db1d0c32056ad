package preflight

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/remedy"
)

// MountsCheck finds data that is not visible, because its file system is not mounted or another one covers it.
const MountsCheck = "mounts"

// dataDir is a directory whose content a missing mount hides.
type dataDir struct{ path, content, unit string }

func (m machine) dataDirs() (out []dataDir) {
	if m.member() {
		out = append(out, dataDir{components.EtcdMemberDir, "etcd's data", "etcd"})
	}
	if m.node() {
		out = append(out, dataDir{observe.ImageDir, "containerd's data", "containerd"}, dataDir{m.host.KubeletDir(), "the kubelet's data", "kubelet"},
			dataDir{observe.VolumeDir, "the data of local volumes", "kubelet"})
	}
	for _, disk := range m.host.DataDisks {
		out = append(out, dataDir{disk.MountPath, "the data of disk " + disk.Name, "kubelet"})
	}
	return out
}

// mounts reports each missing mount once. It always stops a run that could put new etcd data where the mount would
// hide it later. Otherwise, it stops only the installation of a host, so that it blocks no repair.
func mounts(m machine) (out []Finding) {
	seen := map[string]bool{"": true}
	for _, dir := range m.dataDirs() {
		point := m.report.MissingMounts.Hiding(dir.path)
		if seen[point] {
			continue
		}
		seen[point] = true
		runs := m.report.Running[dir.unit] != ""
		f := Finding{Severity: SeverityWarning, Damage: true, Message: fmt.Sprintf("the file system for %s is not mounted, so %s on it is not visible", point, dir.content)}
		mount := remedy.Do("mount the disk at %s", point)
		switch {
		case runs && dir.unit == "etcd":
			f.Message = fmt.Sprintf("etcd runs while the file system for %s is not mounted, so mounting it would hide the current data", point)
			mount = remedy.Do("stop etcd.service, move its data to the disk, and mount the disk at %s", point)
		case runs:
			mount = mount.Then("then reboot the host")
		}
		if dir.unit == "etcd" {
			f.Unwaivable = !runs || m.in.Restores || m.in.Replaced == m.host.Name
		}
		if f.Unwaivable || !m.ours() {
			f.Severity = SeverityError
		}
		action := remedy.Join(mount, remedy.Do("if the disk is dead, remove its entry from /etc/fstab or disable its mount unit instead"))
		if slices.Contains(m.report.MissingMounts.Undeclared, point) {
			action = remedy.Join(mount, remedy.Do("to keep it mounted, add it to /etc/fstab").Then("if the disk is dead or no longer used, delete its line in %s instead", observe.UndeclaredMounts))
		}
		out = append(out, f.With(&remedy.Repair{Action: action}))
	}
	return out
}

// hungMounts blocks no run, because only the pods that use such a mount wait for it.
func hungMounts(m machine) (out []Finding) {
	for _, mount := range m.report.HungMounts {
		point, kind, _ := strings.Cut(mount, " ")
		f := Finding{Code: "hung-mount", Severity: SeverityWarning, Damage: true, Message: fmt.Sprintf("the %s mount at %s does not respond, so pods that use it hang", kind, point)}
		out = append(out, f.With(&remedy.Repair{Action: remedy.Do("restore the server of the mount at %s, or the connection to it", point).
			Then("if the server is gone for good, detach the mount with umount --force --lazy")}))
	}
	return out
}

func coveringMount(m machine) []Finding {
	if !m.member() {
		return nil
	}
	return Covered(m.host.Name, m.report.CoveringMount)
}

// Covered returns the finding for a mount over a host's etcd data, if there is one. It stops every run, because a restore
// or a new member would supersede data that was never lost.
func Covered(host string, cover observe.CoveringMount) []Finding {
	if cover.Point == "" {
		return nil
	}
	f := Finding{Host: host, Check: MountsCheck, Severity: SeverityError, Damage: true, Unwaivable: true,
		Message: fmt.Sprintf("the mount at %s covers etcd's data, which was last written on %s UTC", cover.Point, cover.Written.Format(time.DateTime))}
	return []Finding{f.With(&remedy.Repair{Action: remedy.Do("unmount %s, and disable any /etc/fstab entry or mount unit for it", cover.Point).
		Then("to use that disk, stop etcd.service and copy the data there before you mount it again").
		Then("if the covered data is obsolete, move it away instead")})}
}
