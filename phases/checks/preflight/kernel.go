package preflight

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/linux"
	"clusterctl/components/netfilter"
	"clusterctl/components/network"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/remedy"
)

// sysctls: up makes the kernel settings that the cluster needs, and writes a file for later. Another file may win over
// that one at the next boot, or when all files are applied again.
func sysctls(m machine) []Finding {
	wanted := linux.Sysctls(components.Node{Spec: m.in.Spec, Host: m.host})
	ours := observe.SysctlFile{Name: path.Base(linux.SysctlPath)}
	for _, s := range wanted {
		ours.Settings = append(ours.Settings, observe.Setting{File: linux.SysctlPath, Name: s.Name, Value: s.Value})
	}
	files := slices.Clone(m.report.Sysctls)
	files = slices.DeleteFunc(files, func(f observe.SysctlFile) bool { return f.Name == ours.Name })
	place := slices.IndexFunc(files, func(f observe.SysctlFile) bool { return f.Name > ours.Name })
	if place < 0 {
		place = len(files)
	}
	var lines []observe.Setting
	for _, f := range slices.Insert(files, place, ours) {
		lines = append(lines, f.Settings...)
	}
	boot, system := bootOrder(lines), slices.Concat(lines, m.report.SysctlConf)
	var out []Finding
	for _, want := range wanted {
		when, wins := "after the next boot", winner(boot, want.Name)
		if wins.Value == want.Value {
			when, wins = "after the next \"sysctl --system\"", winner(system, want.Name)
		}
		if wins.Value != want.Value {
			out = append(out, failure(withoutSetting(wins), "%s must be %s, but line %d of %s would change it to %s %s",
				want.Name, want.Value, wins.Line, wins.File, orNone(wins.Value), when)...)
		}
	}
	return out
}

// defaultRoute: a host that forwards is a router to the kernel, which takes advertisements of other routers only where
// accept_ra is 2 (Linux, Documentation/networking/ip-sysctl.rst), and drops the default route that it has from them. What
// writes accept_ra at boot is up to the host: ifupdown has its own.
func defaultRoute(m machine) []Finding {
	if !m.spec().Network.HasIPv6() {
		return nil
	}
	var out []Finding
	for _, device := range m.report.Advertised {
		out = append(out, failure(remedy.Do("run on the host").Run("sysctl", "-w", "net/ipv6/conf/"+device+"/accept_ra=2").
			Then("then persist the setting in /etc/sysctl.d or in the interface's configuration (for example, \"accept_ra 2\" in /etc/network/interfaces)"),
			"enabling IP forwarding would remove the default route on %s, because the route comes from IPv6 router advertisements", device)...)
	}
	return out
}

// bootOrder is the order in which systemd-sysctl makes settings: one that is repeated with the same value keeps its
// first place, one that is changed gets the last (src/sysctl/sysctl.c, parse_file).
func bootOrder(lines []observe.Setting) []observe.Setting {
	var out []observe.Setting
	for _, s := range lines {
		i := slices.IndexFunc(out, func(o observe.Setting) bool { return sysctlPath(o.Name) == sysctlPath(s.Name) })
		if i >= 0 && out[i].Value == s.Value {
			continue
		}
		if i >= 0 {
			out = slices.Delete(out, i, i+1)
		}
		out = append(out, s)
	}
	return out
}

// winner returns the last line that decides about a setting: by its name, by another name of the same, or by a pattern,
// which counts only for what no line names (sysctl.d(5)).
func winner(lines []observe.Setting, name string) observe.Setting {
	names := []string{sysctlPath(name)}
	if name == "net.ipv4.ip_forward" {
		names = append(names, "net/ipv4/conf/all/forwarding")
	}
	named := func(target string) bool {
		return slices.ContainsFunc(lines, func(s observe.Setting) bool { return sysctlPath(s.Name) == target })
	}
	var last observe.Setting
	for _, s := range lines {
		for _, target := range names {
			fits, err := path.Match(sysctlPath(s.Name), target)
			counts := sysctlPath(s.Name) == target || !named(target)
			if err == nil && fits && counts && (s.Value != "" || target == names[0]) {
				last = s
			}
		}
	}
	last.Value = firstWord(last.Value)
	return last
}

// sysctlPath is a setting's name as a path below /proc/sys: the first separator says which of the two it is written
// with, and a dash before it that it may fail.
func sysctlPath(name string) string {
	name = strings.TrimPrefix(name, "-")
	if i := strings.IndexAny(name, "./"); i >= 0 && name[i] == '.' {
		return strings.NewReplacer(".", "/", "/", ".").Replace(name)
	}
	return name
}

// withoutSetting is the command that turns a line into a comment: where a package owns the file, in a copy that
// hides it.
func withoutSetting(s observe.Setting) remedy.Steps {
	script := fmt.Sprintf("%d s/^/# /", s.Line)
	if !strings.HasPrefix(s.File, "/etc/") {
		return remedy.Do("override the file with a corrected copy by running this on the host").RunScript("sed %s %s > %s", script, s.File, path.Join("/etc", path.Base(path.Dir(s.File)), path.Base(s.File)))
	}
	return remedy.Do("run on the host").Run("sed", "-i", script, s.File)
}

// module makes the check of kernel modules that every spec needs: loaded, built in or loadable.
func module(names ...string) func(machine) []Finding {
	return func(m machine) []Finding {
		var out []Finding
		for _, name := range names {
			if m.report.Modules[name] != observe.ModuleAbsent {
				continue
			}
			do := m.installModules()
			line, blocked := m.report.Blocked[name]
			switch {
			case m.container():
				do = remedy.Do("this host is a container, so load the module on the machine that runs the container").Run("modprobe", name)
			case blocked:
				out = append(out, failure(withoutSetting(line), "the kernel module %s is blocked: line %d of %s makes modprobe run %s",
					name, line.Line, line.File, line.Value)...)
				continue
			}
			out = append(out, failure(do, "the kernel module %s is not available", name)...)
		}
		return out
	}
}

func vxlan(m machine) []Finding { return module(network.Of(m.spec().Network).Modules...)(m) }

// supplied reports whether the bundle's copy of a netfilter tool is, or will be, on the host.
func (m machine) supplied(tool string) bool {
	return netfilter.Bundled(m.in.Programs, m.report.Facts().Arch) || slices.Contains(m.report.LinkedTools, tool)
}

// missingTool is the finding for a netfilter tool that neither the host nor the bundle has.
func missingTool(m machine, tool, user string) []Finding {
	return failure(remedy.Join(m.install(tool), remedy.Do("or rebuild the bundle on Debian or Ubuntu to include %s", tool).Run("clusterctl", "bundle", "build", "--kubernetes", m.spec().Kubernetes.Version)),
		"%s is missing from the host and the bundle; the setting \"spec.%s\" requires it", tool, user)
}

func nftables(m machine) []Finding {
	if !slices.Contains(netfilter.Required(m.spec(), m.in.Format), "nft") {
		return nil
	}
	out := module("nf_tables")(m)
	if m.supplied("nft") || !m.report.OutdatedNFT() {
		return out
	}
	user := "network.cni: " + m.spec().Network.CNI
	if components.ServicesOf(m.spec().Network).NFTables {
		user = "network.kubeProxy: nftables"
	} else if network.Of(m.spec().Network).Enforces {
		user = "network.networkPolicies: enforce"
	}
	found := missingTool(m, "nft", user)
	if m.report.NFT != "" {
		found[0].Message = fmt.Sprintf("nft %s is too old: the setting \"spec.%s\" requires %s or newer", m.report.NFT, user, netfilter.MinNFT)
	}
	return append(found, out...)
}

// iptables: kube-proxy calls it in its modes iptables and ipvs, the pod network for masquerading unless
// services use nftables.
func iptables(m machine) []Finding {
	net := m.spec().Network
	switch {
	case !slices.Contains(netfilter.Required(m.spec(), m.in.Format), "iptables") || slices.Contains(m.report.Programs, "iptables"):
		return nil
	case m.supplied("iptables"): // the bundle has the nf_tables variant
		return module("nf_tables")(m)
	case components.ServicesOf(net).Proxied:
		return missingTool(m, "iptables", "network.kubeProxy: "+net.KubeProxy)
	}
	return missingTool(m, "iptables", "network.cni: "+net.CNI)
}

func ipvs(m machine) []Finding {
	services := components.ServicesOf(m.spec().Network)
	out := module(services.Modules...)(m)
	for i := range out {
		out[i].Remedy = out[i].Remedy.After("set spec.network.kubeProxy: nftables, or ")
	}
	for _, p := range services.Programs {
		if !slices.Contains(m.report.Programs, p) && !m.supplied(p) {
			out = append(out, missingTool(m, p, "network.kubeProxy: "+m.spec().Network.KubeProxy)...)
		}
	}
	return out
}

// Need of inotify instances and watches: systemd, kubelet and containerd of one host, and what
// else runs on its kernel.
const (
	hostInstances   = 16
	hostWatches     = 8192
	kernelInstances = 32
	minInstances    = 128
)

// inotify: the limits are the kernel's and for one user, so hosts that are containers on one
// kernel share them. They are not changed without being asked.
func inotify(in Input) []Finding {
	var out []Finding
	containers := 0
	for m := range in.machines() {
		if in.Spec.Spec.Provider.Local != nil && m.container() {
			containers++
			continue
		}
		for _, f := range limit("fs.inotify.max_user_instances", m.report.Inotify, minInstances, 2*minInstances) {
			f.Host = m.host.Name
			out = append(out, f)
		}
	}
	for m := range in.machines() {
		if in.Spec.Spec.Provider.Local == nil || !m.container() {
			continue
		}
		need := containers*hostInstances + kernelInstances
		out = append(out, limit("fs.inotify.max_user_instances", m.report.Inotify, need, max(512, 2*need))...)
		need = containers * hostWatches
		out = append(out, limit("fs.inotify.max_user_watches", m.report.InotifyWatches, need, max(524288, 2*need))...)
		break // one kernel, one finding
	}
	return out
}

// limit finds a kernel setting that is too low; 0 is one that could not be read.
func limit(name string, have, need, better int) []Finding {
	if have == 0 || have >= need {
		return nil
	}
	return warning(remedy.Do("raise the limit").Run("sysctl", "-w", fmt.Sprintf("%s=%d", name, better)).Then("then persist the setting in /etc/sysctl.d"),
		"%s is %d, but should be at least %d, or processes may fail with \"too many open files\"", name, have, need)
}

// swap: with "disable" it is switched off now and for the next boot, which a container cannot do
// with the machine's swap.
func swap(m machine) []Finding {
	if m.spec().Host.Swap != "disable" {
		return nil
	}
	var now, boot []string
	for _, entry := range m.report.Swap {
		if name, ok := strings.CutPrefix(entry, observe.SwapActive); ok {
			now = append(now, firstWord(name))
			continue
		}
		boot = append(boot, entry)
	}
	switch {
	case m.container() && len(now) > 0:
		return failure(remedy.Do("disable swap on the container's host machine (swapoff -a), or set spec.host.swap: allow"),
			"this host is a container and cannot disable swap (%s) on the machine that runs it", strings.Join(now, ", "))
	case m.container() || len(now)+len(boot) == 0:
		return nil
	}
	return warning(remedy.Do("no action needed, because swap will be disabled automatically and will stay off after reboots").Then("to keep swap enabled, set spec.host.swap: allow"),
		"swap is enabled on the host; active now: %s; activated at boot: %s", orNone(strings.Join(now, ", ")), orNone(strings.Join(boot, ", ")))
}

func firstWord(s string) string {
	word, _, _ := strings.Cut(s, " ")
	return word
}
