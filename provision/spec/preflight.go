package spec

import "slices"

// PreflightCheck is a check that --skip-check and spec.host.ignorePreflight can name, except for OwnerCheck.
type PreflightCheck struct {
	Name string
	Doc  string // what holds when the check finds nothing
}

// PreflightChecks returns every such check: those of hosts first, in the order in which findings are shown,
// then those of a cluster that is upgraded or that hosts leave. The schema, the validation and the checks
// themselves go by this table.
func PreflightChecks() []PreflightCheck {
	return []PreflightCheck{
		{"reachable", "the host is reachable over SSH"},
		{"privilege", "commands run as root, directly or through sudo"},
		{"forwarding", "sshd allows TCP forwarding, which clusterctl uses to reach the Kubernetes API and etcd"},
		{"identity", "the host does not belong to another cluster"},
		{"foreign", "the host has no cluster data from another tool"},
		{"static-pods", "the host has no static pod manifests"},
		{"leftovers", "no leftovers from a previous cluster conflict with the installation"},
		{"runtime", "no other container runtime conflicts with the bundled containerd"},
		{"runtime-classes", "the binaries for spec.runtimeClasses are installed"},
		{"drop-ins", "the cluster's systemd units are not overridden by drop-in files"},
		{"os", "the host runs a tested Linux distribution"},
		{"architecture", "the bundle matches the host's CPU architecture"},
		{"systemd", "the host runs a supported systemd version"},
		{"programs", "required commands are installed"},
		{"kernel", "the kernel version supports the features in the spec"},
		{"cgroup", "the cgroup version and controllers meet the kubelet's requirements"},
		{"overlay", "the kernel supports overlayfs, which containers require"},
		{"br_netfilter", "the kernel can filter bridged packets, which pod networks require"},
		{"conntrack", "the kernel supports connection tracking, which Services require"},
		{"vxlan", "the kernel supports VXLAN, which flannel requires"},
		{"nftables", "nft 1.0.1 or later and nf_tables are available if kube-proxy runs in nftables mode"},
		{"iptables", "iptables is installed if kube-proxy or the CNI needs it"},
		{"ipvs", "ip_vs and ipset are available if kube-proxy runs in ipvs mode"},
		{"sysctl", "required sysctls persist across reboots"},
		{"default-route", "enabling IP forwarding does not remove the default route"},
		{"swap", "swap can be disabled permanently"},
		{"memory", "enough memory for the host's role"},
		{"cpus", "enough CPUs for the host's role"},
		{"mounts", "the declared or previously used file systems for the data of etcd, containerd, the kubelet and volumes are mounted, no mount covers etcd's data, and network file systems respond; cannot be ignored where etcd would get new data"},
		{"disk", "enough free space for binaries, images and data"},
		{"disk-speed", "disk write latency is low enough for etcd"},
		{"noexec", "installation directories are not mounted noexec"},
		{"selinux", "SELinux does not block the cluster's services"},
		{"read-only", "installation directories are writable"},
		{"clock", "clocks agree with each other and are within the certificates' validity period"},
		{"time-sync", "time synchronization is active"},
		{"hostname", "host names are unique"},
		{"machine-id", "machine IDs exist and are unique"},
		{"address", "the host has its configured IP address, and control-plane and etcd hosts do not get it from DHCP"},
		{"ports", "nothing else listens on the cluster's ports"},
		{"firewall", "no host firewall blocks cluster traffic"},
		{"ruleset", "reloading nftables does not flush the cluster's rules"},
		{"pod-network", "no other CNI configuration takes precedence"},
		{"proxy", "cluster traffic does not go through an HTTP proxy"},
		{"resolver", "the host's name servers and search domains are usable by pods"},
		{"inotify", "enough inotify instances for kubelets and runtimes"},

		{"access", "the roles in spec.access exist"},
		{"addons", "the manifests and charts in the spec are healthy"},
		{"api", "the Kubernetes API is reachable, so the checks that need it can run"},
		{"arguments", "the components accept the arguments in the spec"},
		{"budgets", "PodDisruptionBudgets allow nodes to be drained"},
		{"certificates", "no certificate or CA expires within 30 days"},
		{"cloud-settings", "the CNI, the network and the CSI driver have the settings that the cloud needs"},
		{"component-versions", "the bundle has the components that were last applied"},
		{"end-of-life", "upstream still patches the Kubernetes version"},
		{"deprecated-settings", "the spec uses no deprecated kube-proxy mode or removed API version"},
		{"cloud-volumes", "the cloud's CSI driver is not removed while it has PersistentVolumes"},
		{"control-plane-load", "etcd is less than 80% full, and the API servers neither delay nor reject requests"},
		{"cordons", "no node is left cordoned"},
		{"deprecated-apis", "no client uses an API that the target version removes"},
		{"displaced-pods", "evicted and restarted pods can start again"},
		{"endpoint", "clients can reach the API at its endpoint"},
		{"etcd-members", "etcd has quorum"},
		{"etcd-space", "etcd is within its quota and accepts writes"},
		{"default-accounts", "no pod relies on an automounted token of the default ServiceAccount"},
		{"external-ips", "no Service uses externalIPs (the cluster rejects new external IPs)"},
		{"go-toolchain", "the bundle has the security fixes of a current Go toolchain"},
		{"tunnel-filter", "only nodes can send to the tunnel port of the pod network"},
		{"host-settings", "the hosts accept the files, sysctls, modules, units and containerd drop-ins of the spec"},
		{"image-names", "no pod depends on the upstream name of a bundled image when the nodes stop providing it"},
		{"local-volumes", "hosts that will be removed or recreated hold no data of a volume; cannot be ignored for a volume whose machine is deleted"},
		{"logins", "the API servers can reach OIDC issuers and authentication webhooks"},
		{"manifests", "the API server accepts the spec's manifests in a dry run"},
		{"network-policies", "existing NetworkPolicies are enforced"},
		{"outside-names", "cluster DNS resolves external names"},
		{"ownership", "the run replaces no unit, file or API object that belongs to someone else"},
		{"kubeadm-admins", "no OIDC issuer can claim the group of administrators that an adopted cluster keeps from kubeadm"},
		{"kubeadm-files", "no component uses a file that an adoption deletes or replaces"},
		{"kubeadm-rollback", "the hosts have the images, files and certificates that a return to kubeadm needs"},
		{"spec-files", "new hosts get the files that the components' settings name"},
		{"isolated", "an unhealthy host reaches an API server or another etcd member"},
		{"equal-mtu", "all nodes have the same MTU, unless spec.network.mtu sets that of the pods"},
		{"cni-rollout", "a change of the pod network stops at one node"},
		{"pod-range", "the CNI assigns pod addresses within spec.network.podCIDR"},
		{"pod-security", "Pod Security admission allows evicted pods to be recreated"},
		{"kubelet-args", "the kubelet's --max-pods fits in the node's pod CIDR, and its --eviction-hard sets memory and disk thresholds"},
		{"load-balancer", "the load balancer addresses are in a subnet of the hosts"},
		{"offsite-backup", "the backup bucket has a recent backup"},
		{"provider", "the spec names the cloud whose Pulumi backend has the cluster's machines"},
		{"provider-id", "no Node has the provider ID of another autoscaled host"},
		{"registered-apis", "aggregated APIs are available"},
		{"reserved", "the kubelets reserve CPU and memory for the system"},
		{"rollout-checks", "the checks and hooks of spec.upgradePolicy are valid"},
		{"stored-versions", "custom resource definitions serve the versions that their objects are stored in"},
		{"volumes", "no volume is attached to a node that does not exist"},
		{"webhooks", "required admission webhooks are available"},
		{"workload-downtime", "each workload on a node that will be drained has a ready replica on another node"},
		{"workloads", "clusterctl can list workloads through the Kubernetes API"},
		{"zone-volumes", "a zone with bound PersistentVolumes keeps a node for workloads"},
	}
}

// OwnerCheck is the check that nobody can ignore: a run on another cluster's host would put its keys over that one's.
const OwnerCheck = "identity"

// preflightNames are the names of the checks that can be ignored, sorted.
func preflightNames() []string {
	var out []string
	for _, c := range PreflightChecks() {
		if c.Name != OwnerCheck {
			out = append(out, c.Name)
		}
	}
	slices.Sort(out)
	return out
}
