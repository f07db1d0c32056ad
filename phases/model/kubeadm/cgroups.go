package kubeadm

import (
	"cmp"
	"slices"
	"strings"

	"clusterctl/provision/remedy"
)

const (
	cgroupfs = "cgroupfs"
	systemd  = "systemd"
)

func (m *Machine) cgroupV2() bool { return m.has("/sys/fs/cgroup/cgroup.controllers") }

// containerd1 reports whether the node runs containerd 1.x, whose newest configuration version is 2.
func (m *Machine) containerd1() bool {
	return scalar(tomlSettings(m.Files["containerd-defaults"])["version"]) == "2"
}

// cgroupDrivers returns the drivers that are in effect: that of the running pods, and that of the runtime. The kubelet's
// own setting counts only with containerd 1.x, because later versions report their driver to the kubelet.
func (m *Machine) cgroupDrivers(declared string) []string {
	drivers := strings.Fields(string(m.Files["pod-cgroups"]))
	if settings := tomlSettings(m.Files["containerd"]); len(settings) > 0 {
		runtime := cmp.Or(scalar(settings[keyOf("plugins", runtimePlugin, "containerd", "default_runtime_name")]), "runc")
		switch scalar(settings[keyOf("plugins", runtimePlugin, "containerd", "runtimes", runtime, "options", "SystemdCgroup")]) {
		case "true":
			drivers = append(drivers, systemd)
		case "false":
			drivers = append(drivers, cgroupfs)
		}
	}
	if m.containerd1() && declared != "" {
		drivers = append(drivers, declared)
	}
	return drivers
}

// checkCgroupDriver requires the driver that clusterctl will configure, because the kubelet kills the pods of another.
func (t *translation) checkCgroupDriver(m *Machine, declared string) {
	switch drivers := m.cgroupDrivers(declared); {
	case m.cgroupV2() && slices.Contains(drivers, cgroupfs):
		t.block(m, remedy.Do("migrate the kubelet and containerd to the systemd cgroup driver first"), "the node uses the %s driver on cgroup v2", cgroupfs)
	case !m.cgroupV2() && slices.Contains(drivers, systemd):
		t.block(m, remedy.Do("boot the host with cgroup v2 first"), "the node uses the %s driver on cgroup v1", systemd)
	}
}
