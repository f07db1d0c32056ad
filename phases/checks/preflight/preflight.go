// Package preflight tells before anything is changed whether the hosts can carry the cluster that
// the spec asks for. It is pure: it judges what hosts reported. Every check looks at every host,
// and all findings come at once.
package preflight

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"clusterctl/components"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Finding is a result of a host check.
type Finding = finding.Finding

// Severity says whether a finding stops the run.
type Severity = finding.Severity

// An error stops the run before anything is changed; a warning is shown.
const (
	SeverityError   = finding.SeverityError
	SeverityWarning = finding.SeverityWarning
)

// Input is all that checks may look at.
type Input struct {
	Spec            *spec.Cluster
	Inventory       inventory.Inventory
	Reports         map[string]observe.Report // by host
	Errors          map[string]error          // hosts that could not be asked; other names are ignored
	Facts           resource.Facts            // of the API's objects, those that there are
	ClusterUID      string                    // of this cluster's state; empty when there is no state
	ClusterCA       string                    // certificates of this cluster's authority, as PEM: all that it ever had
	EtcdClusterID   string                    // hex, of this cluster's state; empty when there is none
	Superseded      []string                  // removed hosts that are in the spec again with the data from before a restore
	CleanSuperseded *remedy.Repair
	MissedRestore   *remedy.Repair // see cluster.Model
	Hosts           map[string]cluster.HostStatus
	IfLost          func(inventory.Host) *remedy.Repair // see cluster.Model
	EtcdReplaced    []string                            // likewise, of data that a backup takes the place of
	Replaced        string                              // the host that the run replaces; may be empty
	Restores        bool                                // the run replaces etcd's data
	Need            int64                               // bytes that will be installed on each host
	Installed       map[string]int64                    // by host, how many of them are there already
	Programs        components.Programs                 // the artifacts of the bundles
	Archs           []string                            // those that there are bundles for, as Go names them; "" is for all

	Adopting bool                // an adoption from kubeadm is open
	Masks    map[string][]string // by host, the paths at which the adoption hides drop-ins
	Format   release.Format
	Installs func(inventory.Host) bool // whether the run sends a host any binary or image; nil: it may
}

// Check looks for one kind of problem on all hosts. The findings of Run need no check name.
type Check struct {
	Name string
	Run  func(Input) []Finding
}

// ignoreField is where the spec names the checks whose findings are warnings.
const ignoreField = "spec.host.ignorePreflight"

// Run runs every check on every host. Findings are in the order of the inventory's hosts, after
// those of the cluster as a whole, and for one host in the order of Checks. Findings of skipped
// checks are warnings.
func Run(in Input) []Finding {
	var out []Finding
	for _, c := range Checks() {
		for _, f := range c.Run(in) {
			f.Check = c.Name
			out = append(out, f)
		}
	}
	out = finding.Override(withoutConsequences(out), in.Spec.Skips)
	place := map[string]int{}
	for i, h := range in.Inventory.Hosts {
		place[h.Name] = i + 1
	}
	slices.SortStableFunc(out, func(a, b Finding) int { return cmp.Compare(place[a.Host], place[b.Host]) })
	return out
}

// consequent are checks that find what another cluster on a host needs. Whoever followed their advice there would
// break that cluster.
var consequent = []string{"drop-ins", "leftovers", "pod-network", "ports", "runtime", "static-pods"}

// withoutConsequences drops findings of hosts that belong to another cluster, where that is said already.
func withoutConsequences(findings []Finding) []Finding {
	taken := Taken(findings)
	return slices.DeleteFunc(findings, func(f Finding) bool { return taken[f.Host] && slices.Contains(consequent, f.Check) })
}

// Taken returns the hosts that belong to another cluster, by findings.
func Taken(findings []Finding) map[string]bool {
	out := map[string]bool{}
	for _, f := range findings {
		if f.Host != "" && f.Severity == SeverityError && (f.Check == "identity" || f.Check == "foreign") {
			out[f.Host] = true
		}
	}
	return out
}

// Checks are the checks of hosts, in the order in which findings are shown. What they look for is in
// spec.PreflightChecks.
func Checks() []Check {
	return []Check{
		{nameReachable, reachable},
		{namePrivilege, privilege},
		{"forwarding", perHost(forwarding)},
		{"identity", perHost(identity)},
		{"foreign", perHost(foreign)},
		{"static-pods", perNode(staticPods)},
		{"leftovers", perNode(leftovers)},
		{"runtime", perNode(runtimes)},
		{"runtime-classes", perNode(runtimeClasses)},
		{"drop-ins", perHost(dropIns)},
		{"os", perHost(operatingSystem)},
		{"architecture", perHost(architecture)},
		{"systemd", perHost(systemd)},
		{"programs", perHost(func(m machine) []Finding { return append(programs(m), appArmor(m)...) })},
		{"kernel", perNode(kernel)},
		{"cgroup", perNode(cgroup)},
		{"overlay", perNode(module("overlay"))},
		{"br_netfilter", perNode(module("br_netfilter"))},
		{"conntrack", perNode(module("nf_conntrack"))},
		{"vxlan", perNode(vxlan)},
		{"nftables", perNode(nftables)},
		{"iptables", perNode(iptables)},
		{"ipvs", perNode(ipvs)},
		{"sysctl", perNode(sysctls)},
		{"default-route", perNode(defaultRoute)},
		{"swap", perHost(swap)},
		{"memory", perHost(memory)},
		{"cpus", perHost(cpus)},
		{MountsCheck, perHost(func(m machine) []Finding { return slices.Concat(coveringMount(m), mounts(m), hungMounts(m)) })},
		{"disk", perHost(disk)},
		{"disk-speed", perHost(diskSpeed)},
		{"noexec", perHost(noexec)},
		{"selinux", perHost(enforcingSELinux)},
		{"read-only", perHost(readOnly)},
		{"clock", clock},
		{"time-sync", perHost(timeSync)},
		{"hostname", hostname},
		{"machine-id", machineID},
		{"address", perHost(address)},
		{"ports", perHost(ports)},
		{"firewall", perHost(firewall)},
		{"ruleset", perNode(ruleset)},
		{"pod-network", perNode(podNetwork)},
		{"proxy", perHost(proxy)},
		{"resolver", perNode(resolver)},
		{"inotify", inotify},
	}
}

// machine is one host that answered, with the input that it is part of.
type machine struct {
	in     Input
	host   inventory.Host
	report observe.Report
}

// machines gives the hosts that answered, in the inventory's order.
func (in Input) machines() iter.Seq[machine] {
	return func(yield func(machine) bool) {
		for _, h := range in.Inventory.Hosts {
			if r, ok := in.Reports[h.Name]; ok && !yield(machine{in, h, r}) {
				return
			}
		}
	}
}

func (m machine) spec() spec.Spec    { return m.in.Spec.Spec }
func (m machine) controlPlane() bool { return m.host.Role == inventory.ControlPlane }
func (m machine) member() bool       { return m.in.Inventory.RunsEtcd(m.host) }
func (m machine) node() bool         { return m.host.Role != inventory.Etcd }
func (m machine) container() bool    { return m.report.Container != "" }

func (m machine) owner() observe.Owner { return m.report.Owner(m.in.claim()) }

// ours reports whether the host is one of this cluster already.
func (m machine) ours() bool { return m.in.ClusterUID != "" && m.owner() == observe.Ours }

func (in Input) claim() resource.Claim {
	return resource.Claim{Name: in.Spec.Metadata.Name, UID: in.ClusterUID, CA: in.ClusterCA, EtcdClusterID: in.EtcdClusterID}
}

// perHost makes a check of all hosts from one of a single host that answered.
func perHost(look func(machine) []Finding) func(Input) []Finding {
	return func(in Input) []Finding {
		var out []Finding
		for m := range in.machines() {
			for _, f := range look(m) {
				f.Host = m.host.Name
				out = append(out, f)
			}
		}
		return out
	}
}

// perNode is perHost for what only hosts with pods need.
func perNode(look func(machine) []Finding) func(Input) []Finding {
	return perHost(func(m machine) []Finding {
		if !m.node() {
			return nil
		}
		return look(m)
	})
}

// failure is one finding that stops the run.
func failure(do remedy.Steps, format string, args ...any) []Finding {
	return []Finding{{Severity: SeverityError, Message: fmt.Sprintf(format, args...), Remedy: do}}
}

// warning is one finding that is shown only.
func warning(do remedy.Steps, format string, args ...any) []Finding {
	return []Finding{{Severity: SeverityWarning, Message: fmt.Sprintf(format, args...), Remedy: do}}
}

// repairable is failure with a repair.
func repairable(r *remedy.Repair, format string, args ...any) []Finding {
	return []Finding{failure(nil, format, args...)[0].With(r)}
}
