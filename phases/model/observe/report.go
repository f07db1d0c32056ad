package observe

import (
	"cmp"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"clusterctl/components"
	"clusterctl/components/flannel"
	"clusterctl/components/kubernetes"
	"clusterctl/components/policies"
	"clusterctl/components/resource"
	"clusterctl/provision/spec"
)

// capSysResource is CAP_SYS_RESOURCE's bit (capabilities(7), linux/capability.h).
const capSysResource = 24

// Report describes a machine as it was at the moment of the probe.
type Report struct {
	Recorded []string `json:"-"` // paths in the record of installed files

	Originals     []resource.Original `json:"-"` // of what the host settings have changed
	RebootPending bool                `json:"-"`
	Trial         resource.Trial      `json:"-"`

	DNSPods map[string][]string `json:"-"` // the name servers of each pod of cluster DNS

	MissingMounts MissingMounts `json:",omitzero"`
	CoveringMount CoveringMount `json:",omitzero"`

	Schedulable *bool `json:",omitempty"` // the kubelet is configured without the control-plane taint; nil on other hosts

	SELinuxParts []string `json:",omitempty"` // what an enabled SELinux offers: "tools", "containers"
	Networkd     bool     `json:",omitempty"` // systemd-networkd is running

	Evidence
	Host         string
	UID          string
	Arch         string // uname -m
	Kernel       string
	Hostname     string
	MachineID    string
	Init         string
	Systemd      int // major version; 0: none
	Container    string
	SELinux      bool // enforced
	SysResource  bool
	CgroupV2     bool
	Controllers  []string
	Filesystems  []string
	NFT          string // nft's version, empty when there is none
	Programs     []string
	LinkedTools  []string // commands that are links to the bundle's netfilter tools; NFT and Programs exclude them
	MemoryKiB    int64
	CPUs         int
	DiskKiB      map[string]int64  // size of the file system, by directory
	DiskFreeKiB  map[string]int64  // by directory
	Mounts       map[string]string // mount options by directory
	Listening    []netip.AddrPort  // TCP
	Addresses    string
	DHCP         bool
	Inotify      int
	TimeSync     bool
	Firewall     string        // the one that is on, firewalld or ufw; empty: none
	Offset       time.Duration // host's clock minus ours, at the middle of the probe
	RoundTrip    time.Duration
	ResolvConf   map[string][]string // lines by file
	NoResolvConf bool                // /etc/resolv.conf does not exist, or is a broken link
	OS           map[string]string   // os-release
	Swap         []string
	Modules      map[string]string
	Running      map[string]string // by unit of ours, without suffix: version of the program that runs
	Emulating    map[string]string // of those, the minor versions that are emulated, such as 1.36
	Forwarding   []Forwarding      // what keeps sshd from opening connections for us; empty: nothing
	Pinning      string            // how the running kubelet pins pods, as kubernetes.Pinning says it
	Enforces     bool              // the NetworkPolicy unit enforces policies, or would if it were running
	Foreign      []string          // paths that another tool's cluster left
	KeptEtcd     []string          // directories with the etcd data and backups of a removed member

	OSType         string // the kernel's name, "Linux"
	Clock          time.Time
	OffsetError    time.Duration             // Offset may be wrong by as much in either direction
	DiskMount      map[string]string         // mount point by directory
	DiskSync       time.Duration             // of a small write that reaches the disk, where etcd's data will be; zero: not measured
	Blocked        map[string]Setting        // by kernel module: the line of modprobe.d(5) with what is run instead of loading it
	Listeners      map[netip.AddrPort]string // programs that listen; of a host with an identity, only if the etcd balancer's ports are taken
	Nets           []Net                     // addresses by interface
	Routes         []netip.Prefix            // destinations, except those of flannel and of interfaces; only of hosts without an identity
	InotifyWatches int
	HungMounts     []string // each is a mount point and its type
	Wildcards      []string // search domains under which a made-up name resolves

	Inodes            map[string]Inodes          // by directory
	AppArmor          bool                       // enabled in the kernel
	NetworkManager    bool                       // running
	FirewalldZones    []components.FirewalldZone // of a running firewalld; empty if they could not be read
	FirewalldPolicies bool                       // the installed firewalld supports policies: 0.9 or newer
	Flannel           *flannel.State             // nil if unknown

	DropIns      []DropIn          // what is merged into units of ours
	Mirrors      []string          // files of others that containerd reads, with mirrors in the way that it takes no more
	Proxies      []string          // variables of that kind that systemd gives to all services; their values may be secret
	ProxyFiles   []string          // values of EnvironmentFile= in drop-ins whose files set a web proxy
	NoProxy      string            // and what they are not asked for
	Registries   []string          // that containerd has settings of from the spec, or from an earlier one
	Sysctls      []SysctlFile      // in the order in which the next boot applies them
	SysctlConf   []Setting         // of /etc/sysctl.conf, which sysctl --system reads after all others
	CNIConfigs   []CNIConfig       // in the order of their names: the first one counts
	Devices      []string          // network devices; only of hosts without an identity
	Policies     map[string]string // of a kubelet for processors and memory, by the file that keeps it
	Services     string            // address range that the running API server gives services; empty where none runs
	Pods         string            // range that the running controller manager gives pods
	NodeMask     int               // length of the part of it that a node gets; 0 where none runs
	NodeMaskIPv6 int               // NodeMask for the IPv6 range of a dual-stack cluster
	Issuer       string            // of the tokens that the running API server issues
	Domain       string            // DNS domain in the tokens that the running API server issues and takes
	Off          []string          // network devices of pods that are switched off
	Advertised   []string          // network devices whose default route is from router advertisements, until the host forwards
	Dropping     []Dropping        // chains that drop what the host passes on
	NFTFlush     string            // what has a reload of nftables.service empty all tables: its file, or NFTUnit; empty: nothing
}

// Net is an address of one of the host's interfaces.
type Net struct {
	Interface string
	Prefix    netip.Prefix // the address, not its network, with the network's length
	Dynamic   bool         // leased: by DHCP or router advertisement
	MTU       int          // of the interface; 0 if unknown
}

// report is the machine's description; before and after are our clock around the probe.
func (r raw) report(name string, before, after time.Time) Report {
	rep := Report{
		Host: name, Kernel: r.first("/proc/sys/kernel/osrelease"), OSType: r.first("/proc/sys/kernel/ostype"),
		Hostname: r.first("/proc/sys/kernel/hostname"), MachineID: r.first("/etc/machine-id"), Init: r.first("/proc/1/comm"),
		Arch: r.section("arch"), Container: r.container(), SELinux: r.first("/sys/fs/selinux/enforce") == "1", Filesystems: r.filesystems(), Programs: r.sections["program"],
		Inotify:        int(number(r.first("/proc/sys/fs/inotify/max_user_instances"))),
		InotifyWatches: int(number(r.first("/proc/sys/fs/inotify/max_user_watches"))),
		TimeSync:       r.timeSync(), Firewall: r.firewall(), Wildcards: r.sections["wildcard"], HungMounts: r.sections["hung"], OS: r.osRelease(), Swap: r.swap, Modules: r.modules, Blocked: r.replacedModules(),
		ResolvConf: map[string][]string{}, Foreign: r.sections["foreign"], KeptEtcd: r.sections["kept-etcd"], Evidence: r.evidence(),
		Registries: r.sections["registry"], LinkedTools: r.linkedTools(), Recorded: r.recorded(),
	}
	rep.Mirrors, rep.ProxyFiles, rep.Advertised = r.mirrors(), r.sections["proxy"], slices.Compact(r.sections["advertised"])
	rep.DropIns, rep.Sysctls, rep.SysctlConf, rep.CNIConfigs = r.dropIns(), r.sysctls(), r.settings(sysctlConf), r.cniConfigs()
	rep.Off, rep.NFTFlush, rep.Dropping, rep.Devices, rep.Policies = r.sections["off"], r.nftFlush(), r.dropping(), r.sections["device"], r.kubeletPolicies()
	rep.AppArmor, rep.FirewalldPolicies = r.first("/sys/module/apparmor/parameters/enabled") == "Y", r.section("firewalld") == "policies"
	rep.FirewalldZones = firewalldZones(r.sections["firewalld-zones"])
	rep.NetworkManager = r.units["NetworkManager.service"]["ActiveState"] == "active"
	rep.MissingMounts, rep.CoveringMount = r.missingMounts(), r.coveringMount()
	if count := r.section("control-plane-taints"); count != "" {
		rep.Schedulable = new(count == "0")
	}
	rep.SELinuxParts = r.sections["selinux"]
	rep.Networkd = r.units["systemd-networkd.service"]["ActiveState"] == "active"
	rep.Flannel = flannel.ParseState(r.sections["flannel"])
	rep.Originals, rep.RebootPending = r.originals(name), r.section("reboot") != ""
	rep.Trial = ParseTrial(r.section("trial"))
	r.manager(&rep)
	if words := strings.Fields(r.section("nft")); len(words) > 1 {
		rep.NFT = strings.TrimPrefix(words[1], "v")
	}
	rep.NoResolvConf = r.section("resolver") == "missing"
	for _, f := range []string{mainResolvConf, resolvedResolvConf} {
		if lines, ok := r.files[f]; ok {
			rep.ResolvConf[f] = lines
		}
	}
	resolver, _ := rep.Resolver()
	rep.DNSPods = r.dnsPods(resolver)
	rep.Running, rep.Emulating = r.runningVersions()
	apiServer, controllers := r.startedArguments("kube-apiserver.service"), r.startedArguments("kube-controller-manager.service")
	rep.Services = argument(apiServer, "--service-cluster-ip-range=")
	rep.Pods = argument(controllers, "--cluster-cidr=")
	rep.NodeMask = int(number(cmp.Or(argument(controllers, "--node-cidr-mask-size="), argument(controllers, "--node-cidr-mask-size-ipv4="))))
	rep.NodeMaskIPv6 = int(number(argument(controllers, "--node-cidr-mask-size-ipv6=")))
	rep.Issuer = argument(r.commandLine(r.units["kube-apiserver.service"]), "--service-account-issuer=")
	rep.Domain = argument(apiServer, "--service-account-issuer="+spec.IssuerPrefix)
	rep.Pinning = kubernetes.Pinning(r.commandLine(r.units["kubelet.service"]))
	rep.Enforces = policies.Enforces(r.arguments("clusterctl-policies.service"))
	r.limits(&rep)
	r.cgroups(&rep)
	r.disks(&rep)
	r.network(&rep)
	r.clocks(&rep, before, after)
	return rep
}

// section is the first line of a section, or nothing.
func (r raw) section(name string) string {
	if lines := r.sections[name]; len(lines) > 0 {
		return strings.TrimSpace(lines[0])
	}
	return ""
}

// proxyVariables send a program's requests to a web proxy, or keep some from it. Programs look for both spellings.
var proxyVariables = []string{"HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY"}

// manager reads what systemd says of itself: its version, and of what it gives to all services the proxies. Their
// values may hold a password and are dropped.
func (r raw) manager(rep *Report) {
	for _, line := range r.sections["systemd"] {
		name, value, _ := strings.Cut(line, "=")
		switch name {
		case "Version": // 252.38-1~deb12u1, v255.4-1.fc39
			major, _, _ := strings.Cut(strings.TrimPrefix(value, "v"), ".")
			major, _, _ = strings.Cut(major, "-")
			rep.Systemd = int(number(major))
		case "Environment":
			for _, word := range strings.Fields(value) {
				name, value, _ := strings.Cut(strings.Trim(word, `"`), "=")
				if strings.EqualFold(name, "NO_PROXY") {
					rep.NoProxy = value
				} else if slices.Contains(proxyVariables, strings.ToUpper(name)) {
					rep.Proxies = append(rep.Proxies, name)
				}
			}
		}
	}
}

// container is the container manager's name; empty for machines. Systemd writes down what its own
// manager called itself (sd_id128 container interface, /run/systemd/container).
func (r raw) container() string {
	if lines, ok := r.files["/run/systemd/container"]; ok {
		return strings.TrimSpace(strings.Join(lines, " "))
	}
	if c := r.section("container"); c != "none" {
		return c
	}
	return ""
}

func (r raw) timeSync() bool {
	for _, name := range []string{"systemd-timesyncd", "chrony", "chronyd", "ntp", "ntpd", "ntpsec", "openntpd"} {
		if r.units[name+".service"]["ActiveState"] == "active" {
			return true
		}
	}
	return false
}

// firewall asks only whether ufw is installed and enabled. Its unit is active on every Ubuntu, and on Debian it stays inactive
// from "ufw enable" until the next boot. A removed package leaves its configuration, and a masked unit.
func (r raw) firewall() string {
	switch {
	case r.units["firewalld.service"]["ActiveState"] == "active":
		return "firewalld"
	case r.units["ufw.service"] != nil && r.units["ufw.service"]["UnitFileState"] != "masked" && slices.Contains(r.files["/etc/ufw/ufw.conf"], "ENABLED=yes"):
		return "ufw"
	}
	return ""
}

// NFTUnit is the unit that loads a host's own rules. On Red Hat it says itself that all others go.
const NFTUnit = "nftables.service"

// nftFlush returns what begins a reload of a host's own rules with the end of all other tables.
func (r raw) nftFlush() string {
	u := r.units[NFTUnit]
	if u["UnitFileState"] != "enabled" && u["ActiveState"] != "active" {
		return ""
	}
	if strings.Contains(u["ExecReload"], "flush ruleset") {
		return NFTUnit
	}
	for _, file := range []string{"/etc/nftables.conf", "/etc/sysconfig/nftables.conf"} { // Debian, Red Hat
		if len(r.files[file]) > 0 {
			return file
		}
	}
	return ""
}

// osRelease reads os-release(5).
func (r raw) osRelease() map[string]string {
	out := map[string]string{}
	for _, line := range r.files["/etc/os-release"] {
		if name, value, ok := strings.Cut(line, "="); ok {
			out[name] = strings.Trim(value, `"'`)
		}
	}
	return out
}

// limits reads what the probe's own process may use: user, capabilities, processors, memory.
func (r raw) limits(rep *Report) {
	for _, line := range r.files["/proc/self/status"] {
		name, value, _ := strings.Cut(line, ":")
		f := strings.Fields(value)
		if len(f) == 0 {
			continue
		}
		switch name {
		case "Uid": // real, effective, saved, file system
			rep.UID = f[min(1, len(f)-1)]
		case "CapBnd":
			caps, err := strconv.ParseUint(f[0], 16, 64)
			rep.SysResource = err == nil && caps&(1<<capSysResource) != 0
		case "Cpus_allowed_list":
			rep.CPUs = countList(f[0])
		}
	}
	if f := strings.Fields(r.first("/proc/meminfo")); len(f) > 1 && f[0] == "MemTotal:" {
		rep.MemoryKiB = number(f[1])
	}
}

// countList counts the members of a list such as 0-3,8 (cpuset(7), list format).
func countList(list string) int {
	n := 0
	for part := range strings.SplitSeq(list, ",") {
		low, high, isRange := strings.Cut(part, "-")
		if !isRange {
			high = low
		}
		from, err := strconv.ParseUint(low, 10, 16)
		to, toErr := strconv.ParseUint(high, 10, 16)
		if err == nil && toErr == nil && to >= from {
			n += int(to - from + 1)
		}
	}
	return n
}

// cgroups: with version 1 a controller must be compiled in, switched on and mounted.
func (r raw) cgroups(rep *Report) {
	const unified = "/sys/fs/cgroup/cgroup.controllers"
	if _, rep.CgroupV2 = r.files[unified]; rep.CgroupV2 {
		rep.Controllers = strings.Fields(r.first(unified))
		return
	}
	for _, line := range r.files["/proc/cgroups"] {
		f := strings.Fields(line)
		if len(f) == 4 && f[3] == "1" && slices.Contains(r.sections["cgroup1"], f[0]) {
			rep.Controllers = append(rep.Controllers, f[0])
		}
	}
}

// clocks compares the host's clock with ours. At the first reading we were past before, at the
// last one not yet past after: the offset lies between, whatever the way there took.
func (r raw) clocks(rep *Report, before, after time.Time) {
	if len(r.clock) == 0 {
		return
	}
	first, last := hostTime(r.clock[0]), hostTime(r.clock[len(r.clock)-1])
	most, least := first.Sub(before), last.Sub(after)
	rep.Clock = last
	rep.RoundTrip = after.Sub(before)
	rep.Offset = (least + (most-least)/2).Round(time.Millisecond)
	rep.OffsetError = max(0, (most-least)/2)
}

func hostTime(seconds float64) time.Time {
	whole, part := math.Modf(seconds)
	return time.Unix(int64(whole), int64(part*1e9))
}

func number(s string) int64 {
	n, _ := strconv.ParseInt(s, 10, 64)
	return n
}

// Facts is what the components' settings depend on.
func (r Report) Facts() components.HostFacts {
	file, _ := r.Resolver()
	return components.HostFacts{
		Arch: goArch(r.Arch), CgroupV2: r.CgroupV2, SysResource: r.SysResource, Container: r.Container != "", ResolvConf: file,
		WebProxy: len(r.Proxies) > 0, NoProxy: r.NoProxy, Registries: r.Registries,
		MissingTools: r.missingTools(), LinkedTools: r.LinkedTools, Originals: r.Originals, RebootPending: r.RebootPending, Unconfirmed: r.Trial.State != "",
		NameServers: PodServers(r.ResolvConf[file]), DNSPods: r.DNSPods,
		Firewalld: r.Firewall == "firewalld" && r.FirewalldPolicies, FirewalldZones: r.FirewalldZones, NetworkManager: r.NetworkManager,
		IPv6MTUs: r.ipv6MTUs(), UFW: r.Firewall == "ufw", Networkd: r.Networkd,
		SELinuxTools: slices.Contains(r.SELinuxParts, "tools"), ContainerPolicy: slices.Contains(r.SELinuxParts, "containers"),
	}
}

// goArch is Go's name for what the kernel calls a processor; where they differ they are listed.
func goArch(machine string) string {
	known := map[string]string{"x86_64": "amd64", "aarch64": "arm64", "i686": "386", "armv7l": "arm"}
	return cmp.Or(known[machine], machine)
}

// commandLine returns what the unit's process was started with: one empty word where there is none.
func (r raw) commandLine(unit map[string]string) []string {
	return strings.Split(r.first("/proc/"+unit["MainPID"]+"/cmdline"), "\x00")
}

// runningVersions reads from the command lines of our units' processes which program they run:
// its path names the version, and an argument the minor version that it emulates.
func (r raw) runningVersions() (running, emulating map[string]string) {
	running, emulating = map[string]string{}, map[string]string{}
	for name, unit := range r.units {
		name = strings.TrimSuffix(name, ".service")
		if p, ours := ParseProcess(r.commandLine(unit)); ours {
			if running[name] = p.Version; p.Emulates != "" {
				emulating[name] = p.Emulates
			}
		}
	}
	return running, emulating
}
