package preflight

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/go-version"
	"k8s.io/apimachinery/pkg/labels"

	"clusterctl/components"
	"clusterctl/components/kubernetes"
	"clusterctl/components/network"
	"clusterctl/components/release"
	"clusterctl/provision/remedy"
)

// operatingSystem: any Linux may do; the tests run on Debian 12.
func operatingSystem(m machine) []Finding {
	if m.report.OSType != "Linux" {
		return failure(remedy.Do("use a Linux host with systemd"), "the host does not run Linux (detected kernel: %s)", cmp.Or(m.report.OSType, "unknown"))
	}
	if m.like("debian") {
		return nil
	}
	name := m.report.OS["PRETTY_NAME"]
	if name == "" {
		name = m.report.OS["ID"]
	}
	if name == "" {
		return warning(remedy.Do("check that /etc/os-release exists"), "cannot identify the Linux distribution from /etc/os-release")
	}
	return warning(remedy.Do("try a non-production host first").Then("see docs/reference/support-matrix.md"), "clusterctl is not tested on %s", name)
}

// architecture: the host's processor is one that there is a bundle for.
func architecture(m machine) []Finding {
	own := m.report.Facts().Arch
	if slices.Contains(m.in.Archs, own) || slices.Contains(m.in.Archs, "") {
		return nil
	}
	built := strings.Join(m.in.Archs, " and ")
	if own != "" && slices.Contains(release.Architectures(), own) {
		return failure(remedy.Do("build a bundle for this architecture").Run("clusterctl", "bundle", "build", "--kubernetes", m.in.Spec.Spec.Kubernetes.Version, "--arch", own),
			"the host's architecture is %s, but bundles exist only for %s", own, built)
	}
	return failure(remedy.Do("use hosts with architecture %s", strings.Join(release.Architectures(), " or ")),
		"the host's architecture (%s) is not supported", orNone(own))
}

// minSystemd is the oldest that is accepted; Debian 11 has 247, Debian 12, which the tests run on, 252.
const minSystemd = 245

func systemd(m machine) []Finding {
	switch r := m.report; {
	case r.Init != "systemd":
		return failure(remedy.Do("use a host that runs systemd").Then("in a container, systemd must be the first process"), "process 1 is %s, not systemd", orNone(r.Init))
	case r.Systemd < minSystemd:
		return failure(remedy.Do("upgrade the operating system"), "systemd %d is too old: %d or newer is needed", r.Systemd, minSystemd)
	}
	return nil
}

// programs: what the tool's scripts and the kubelet call. Programs that only some specs need have
// checks of their own.
func programs(m machine) []Finding {
	need := []string{"awk", "chmod", "chown", "cp", "date", "dd", "df", "find", "grep", "ip", "journalctl", "ln", "mkdir", "mount", "mv", "rm", "sed",
		"sha256sum", "stat", "sync", "systemctl", "tr", "umount", "useradd"}
	if !m.container() {
		need = append(need, "modprobe")
		if m.spec().Host.Swap == "disable" {
			need = append(need, "swapoff")
		}
	}
	need = slices.DeleteFunc(need, func(p string) bool { return slices.Contains(m.report.Programs, p) })
	if len(need) == 0 {
		return nil
	}
	return failure(m.install(need...),
		"required commands are missing: %s", strings.Join(need, ", "))
}

// appArmor: without the parser, containerd silently applies no profile (containerd, pkg/apparmor: hostSupports).
func appArmor(m machine) []Finding {
	if !m.node() || m.container() || !m.report.AppArmor || slices.Contains(m.report.Programs, "apparmor_parser") {
		return nil
	}
	return warning(m.install("apparmor_parser"), "AppArmor is enabled but apparmor_parser is missing, so pods run unconfined")
}

// runtimeClasses: where the program of a class is missing, its pods wait for ever. Somebody may install it later, also by
// a DaemonSet.
func runtimeClasses(m machine) []Finding {
	node := components.Node{Spec: m.in.Spec, Host: m.host}
	var out []Finding
	for _, r := range m.spec().RuntimeClasses {
		comes := labels.SelectorFromSet(r.NodeSelector).Matches(labels.Set(kubernetes.NodeLabels(node)))
		if len(r.NodeSelector) == 0 {
			comes = len(kubernetes.RegistrationTaints(node)) == 0
		}
		if program := r.Program(); comes && program != "" && !slices.Contains(m.report.Programs, program) {
			out = append(out, warning(remedy.Do("install the binary, or set a nodeSelector for %s in spec.runtimeClasses", r.Name),
				"pods that use RuntimeClass %s cannot start: the binary %s is missing", r.Name, program)...)
		}
	}
	return out
}

// kernelNeed is one line of the table "a feature needs a kernel".
type kernelNeed struct {
	feature string
	wanted  bool
	least   string
	remedy  remedy.Steps
}

func kernelNeeds(m machine) []kernelNeed {
	foreign := network.ForeignOf(m.spec().Network)
	backported := foreign.Backport != "" && strings.Contains(m.report.Kernel, foreign.Backport)
	return []kernelNeed{
		// kube-proxy, pkg/proxy/nftables: refuses older kernels.
		{"kube-proxy's nftables mode", components.ServicesOf(m.spec().Network).NFTables, "5.13",
			remedy.Do("upgrade the kernel, or set spec.network.kubeProxy: iptables, which disables NetworkPolicy enforcement by default")},
		{"the pod network " + foreign.Name, foreign.Name != "" && !backported && (!m.ours() || m.spec().Network.IsPreset()), cmp.Or(foreign.Kernel, "0"), remedy.Do("upgrade the operating system")},
		// kubeadm's system validator accepts 4.19 and later, and RHEL 8's 4.18.
		{"Kubernetes", true, "4.18", remedy.Do("upgrade the operating system")},
	}
}

var numbers = regexp.MustCompile(`^\d+(\.\d+)*`)

// upstream reads a version without what a distribution added to it: 4.18.0 of 4.18.0-513.el8.x86_64.
func upstream(text string) (*version.Version, error) {
	return version.NewVersion(numbers.FindString(text))
}

func kernel(m machine) []Finding {
	have, err := upstream(m.report.Kernel)
	if err != nil {
		return warning(remedy.Do("compare the output of uname -r with docs/reference/support-matrix.md"), "cannot parse the kernel version %q", m.report.Kernel)
	}
	for _, n := range kernelNeeds(m) {
		if n.wanted && have.LessThan(version.Must(version.NewVersion(n.least))) {
			return failure(n.remedy, "kernel %s is too old: %s requires %s or newer", m.report.Kernel, n.feature, n.least)
		}
	}
	return nil
}

// isRuntime tells the traces of a container runtime from those of a cluster.
func isRuntime(path string) bool {
	return strings.HasSuffix(path, "/containerd.service") || strings.HasSuffix(path, "/docker.service") || strings.HasSuffix(path, ".sock")
}

// runtimes: our containerd has the usual socket, data directory and unit name. One that a
// distribution or Docker brought would lose its containers to ours.
func runtimes(m machine) []Finding {
	if len(m.report.Mirrors) > 0 { // containerd runs then, and nodes are never Ready (containerd, internal/cri/config: ValidateImageConfig)
		return failure(remedy.Do("move the mirror settings to spec.registries"),
			"containerd rejects the deprecated registry mirror settings in %s", strings.Join(m.report.Mirrors, ", "))
	}
	if m.report.Identity.UID != "" || m.ours() {
		return nil
	}
	found := slices.Clone(m.report.Foreign)
	found = slices.DeleteFunc(found, func(p string) bool { return !isRuntime(p) })
	if len(found) == 0 {
		return nil
	}
	return failure(remedy.Do("remove the packages (containerd, containerd.io, docker-ce, docker.io) with their data in /var/lib/containerd, or use another host"),
		"the host already has a container runtime: %s", strings.Join(found, ", "))
}

// refusesV1 is the first Kubernetes whose kubelet does not start on cgroup v1 unless it is told to
// (failCgroupV1, KEP-4569).
const refusesV1 = "1.35"

// cgroup: version 1 must be accepted aloud on machines; a container cannot choose.
func cgroup(m machine) []Finding {
	return append(cgroupVersion(m), cgroupControllers(m)...)
}

func cgroupVersion(m machine) []Finding {
	if m.report.CgroupV2 || m.container() && m.ours() { // A container's warning needs no action, so it ends with the installation.
		return nil
	}
	kubernetes := m.spec().Kubernetes.Version
	kubernetes = cmp.Or(m.in.Spec.HeldPools(kubernetes)[m.host.Pool], kubernetes)
	if m.container() {
		return warning(remedy.Do("no action needed for testing").Then("production hosts should use cgroup v2"), "the host uses cgroup v1, and the kubelet is configured to accept it")
	}
	have, err := version.NewSemver(kubernetes)
	if err == nil && have.Core().LessThan(version.Must(version.NewVersion(refusesV1))) {
		return warning(remedy.Do("boot with systemd.unified_cgroup_hierarchy=1 before you upgrade to Kubernetes %s", refusesV1), "the host uses cgroup v1, which will block a future upgrade to Kubernetes %s", refusesV1)
	}
	return failure(remedy.Do("boot the host with systemd.unified_cgroup_hierarchy=1").Then("or, to configure the kubelet to accept cgroup v1, set %s: [cgroup]", ignoreField),
		"the host uses cgroup v1, which the kubelet of Kubernetes %s rejects by default", kubernetes)
}

func cgroupControllers(m machine) []Finding {
	missing := slices.DeleteFunc([]string{"cpu", "cpuset", "memory", "pids"}, func(c string) bool { return slices.Contains(m.report.Controllers, c) })
	if len(missing) == 0 {
		return nil
	}
	do := remedy.Do("enable them on the kernel command line (for example, cgroup_enable=memory) and reboot")
	if m.container() {
		do = remedy.Do("this host is a container, so delegate these controllers from the machine that runs the container")
	}
	return failure(do, "cgroup controllers are missing: %s", strings.Join(missing, ", "))
}
