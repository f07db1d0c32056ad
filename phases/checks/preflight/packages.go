package preflight

import (
	"cmp"
	"slices"
	"strings"

	"clusterctl/provision/remedy"
)

// like reports whether the host's distribution is, or derives from, one of ids (os-release(5)).
func (m machine) like(ids ...string) bool {
	family := append(strings.Fields(m.report.OS["ID_LIKE"]), m.report.OS["ID"])
	return slices.ContainsFunc(ids, func(id string) bool { return slices.Contains(family, id) })
}

// packageNames are the packages of one command in the Debian, Red Hat and SUSE families.
type packageNames struct{ debian, redHat, suse string }

// packages lists the commands that are not part of coreutils.
var packages = map[string]packageNames{
	"awk":        {"mawk", "gawk", "gawk"},
	"find":       {"findutils", "findutils", "findutils"},
	"grep":       {"grep", "grep", "grep"},
	"ip":         {"iproute2", "iproute", "iproute2"},
	"ipset":      {"ipset", "ipset", "ipset"},
	"iptables":   {"iptables", "iptables-nft", "iptables"},
	"journalctl": {"systemd", "systemd", "systemd"},
	"modprobe":   {"kmod", "kmod", "kmod"},
	"mount":      {"mount", "util-linux", "util-linux"},
	"nft":        {"nftables", "nftables", "nftables"},
	"semodule":   {"policycoreutils", "policycoreutils", "policycoreutils"},
	"sed":        {"sed", "sed", "sed"},
	"swapoff":    {"mount", "util-linux", "util-linux"},
	"systemctl":  {"systemd", "systemd", "systemd"},
	"umount":     {"mount", "util-linux", "util-linux"},
	"useradd":    {"passwd", "shadow-utils", "shadow"},

	"apparmor_parser": {"apparmor", "apparmor-parser", "apparmor-parser"},
}

// install says how to install commands on the host's distribution.
func (m machine) install(commands ...string) remedy.Steps {
	var manager string
	var names []string
	for _, command := range commands {
		var name string
		switch p := packages[command]; {
		case m.like("debian"):
			manager, name = "apt-get", p.debian
		case m.like("rhel", "fedora"):
			manager, name = "dnf", p.redHat
		case m.like("suse"):
			manager, name = "zypper", p.suse
		default:
			return remedy.Do("install the packages that provide %s", strings.Join(commands, ", "))
		}
		names = append(names, cmp.Or(name, "coreutils"))
	}
	slices.Sort(names)
	return remedy.Do("install on the host").Run(manager, "install").Args(slices.Compact(names)...)
}

// installModules says how to get the kernel modules that cloud images omit.
func (m machine) installModules() remedy.Steps {
	switch {
	case m.like("ubuntu"):
		return remedy.Do("install the extra modules").Run("apt-get", "install", "linux-modules-extra-"+m.report.Kernel)
	case m.like("debian"):
		return remedy.Do("install and boot the standard kernel").Run("apt-get", "install", "linux-image-"+m.report.Facts().Arch)
	case m.like("rhel", "fedora"):
		return remedy.Do("install the extra modules").Run("dnf", "install", "kernel-modules-extra-"+m.report.Kernel)
	}
	return remedy.Do("install and boot a kernel that has the module")
}
