package preflight

import (
	"cmp"
	"net/netip"
	"path"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/network"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// podFiles are pods for a kubelet to start by itself, on a host that has nothing else of kubeadm.
func podFiles(m machine) []string {
	var out []string
	for _, p := range m.report.Foreign {
		name := strings.TrimSuffix(path.Base(p), ".yaml")
		switch {
		case !strings.HasPrefix(p, components.KubernetesDir+"/"):
		case path.Base(path.Dir(p)) != "manifests", name == "etcd", strings.HasPrefix(name, "kube-"):
			return nil
		default:
			out = append(out, p)
		}
	}
	return out
}

// staticPods: many get the address of the API from such a pod. Our kubelets start none, so it would never come.
func staticPods(m machine) []Finding {
	files := podFiles(m)
	if len(files) == 0 || m.in.Adopting {
		return nil
	}
	found := failure(remedy.Do("list each static pod in spec.host.staticPods, and move the manifests out of %s", path.Dir(files[0])),
		"static pods come only from the spec, so these manifests would be ignored: %s", strings.Join(files, ", "))
	if m.ours() {
		found[0].Severity = SeverityWarning
	}
	return found
}

// leftovers are what tools' resets leave in the kernel and beside the kubelet. What the service proxy and flannel
// replace by themselves is no finding: chains, kube-ipvs0, flannel.1.
func leftovers(m machine) []Finding {
	var out []Finding
	if network.Of(m.spec().Network).Brought() {
		out = append(bridge(m), overlapping(m)...)
		if slices.ContainsFunc(m.report.Devices, func(d string) bool { return strings.HasPrefix(d, "cilium_") }) {
			out = append(out, failure(remedy.Do("reboot the host to remove them"),
				"Cilium's network devices and eBPF programs are still loaded and would intercept pod traffic")...)
		}
	}
	if m.ours() {
		return out
	}
	out = append(out, podRoutes(m)...)
	args := m.spec().Kubernetes.KubeletArgs
	for _, s := range [][2]string{
		{observe.CPUManagerState, "cpu-manager-policy"}, {observe.MemoryManagerState, "memory-manager-policy"},
	} {
		file, arg := s[0], s[1]
		have, want := m.report.Policies[file], cmp.Or(args[arg], "none")
		if have != "" && !strings.EqualFold(have, want) {
			out = append(out, failure(remedy.Do("run on the host").Run("rm", file),
				"the kubelet cannot start with %s=%s, because %s still has the previous policy %q", arg, want, file, have)...)
		}
	}
	return out
}

// podRoutes warns about routes into the pod range. They may be more specific than the CNI's own, and then take precedence.
func podRoutes(m machine) []Finding {
	n := m.spec().Network
	if n.CNI == "none" || !m.node() { // A custom CNI may rely on static routes.
		return nil
	}
	for _, route := range m.report.Routes {
		if slices.ContainsFunc(n.PodCIDRs(), func(pods netip.Prefix) bool { return route.Bits() >= pods.Bits() && pods.Overlaps(route) }) {
			return warning(remedy.Do("if a previous CNI left the route, reboot the host").Then("otherwise choose another spec.network.podCIDR"),
				"the host has a route to %s, which is within spec.network.podCIDR %s and can make pods unreachable", route, n.PodCIDR)
		}
	}
	return nil
}

// bridge: the CNI plugin refuses each pod while its bridge has an address of another range. On a host of the cluster,
// up repairs the bridge.
func bridge(m machine) []Finding {
	for _, n := range m.report.Nets {
		if n.Interface == "cni0" && !m.ours() {
			return failure(remedy.Do("run on the host").Run("ip", "link", "delete", "cni0"),
				"the bridge cni0 still has the address %s from another pod network, which would prevent pods from starting", n.Prefix)
		}
	}
	return nil
}

// overlapping: a route to such a device takes what is for pods or services. A single address is no route for others.
func overlapping(m machine) []Finding {
	var out []Finding
	ranges := m.spec().Network
	for _, n := range m.report.Nets {
		for _, r := range [][2]string{{"podCIDR", ranges.PodCIDR}, {"serviceCIDR", ranges.ServiceCIDR}} {
			if n.Interface == "cni0" || n.Prefix.IsSingleIP() || !slices.ContainsFunc(spec.ParseCIDRs(r[1]), n.Prefix.Overlaps) {
				continue
			}
			do := remedy.Do("run on the host").Run("ip", "link", "delete", n.Interface).Then("or, if the interface is needed, choose another spec.network.%s", r[0])
			if m.reachedBy(n.Interface) {
				do = remedy.Do("choose another spec.network.%s", r[0])
			}
			out = append(out, failure(do, "interface %s is on the network %s, which overlaps spec.network.%s %s",
				n.Interface, n.Prefix.Masked(), r[0], r[1])...)
			out[len(out)-1].Layer = finding.Network
		}
	}
	return out
}

// reachedBy reports whether a device has the address by which we or the other hosts reach this one.
func (m machine) reachedBy(device string) bool {
	return slices.ContainsFunc(m.report.Nets, func(n observe.Net) bool {
		a := n.Prefix.Addr().Unmap().WithZone("")
		return n.Interface == device && (a == m.host.Address.Unmap().WithZone("") || a == m.host.Secondary || a.String() == m.host.SSH.Address)
	})
}
