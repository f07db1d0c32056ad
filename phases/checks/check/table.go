package check

import (
	"context"
	"time"

	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
)

// Checks returns the cluster checks in the order in which their findings are shown.
func Checks() []Check {
	return []Check{
		{Code: "etcd-quorum", Needs: etcdDown,
			Doc: "etcd has a quorum.",
			Run: plain(lostQuorum)},
		{Code: "stale-state", Blocks: always,
			Doc: "Every Node and etcd member of the running cluster is listed in the spec or in clusterctl's saved state.",
			Run: plain(staleState)},
		{Code: "default-rbac",
			Doc: "The default roles and bindings that the control plane needs exist.",
			Run: plain(defaultRBAC)},
		{Code: "unlisted-nodes", InPlan: anyRun, Unhealthy: true,
			Doc: "No host outside the spec has registered a Node, such as a removed host that was powered on again.",
			Run: plain(unlistedNodes)},
		{Code: "spec",
			Doc: "The spec is valid. Only `doctor` reports this code. Commands such as `up` reject an invalid spec before the checks start.",
			Run: plain(invalidSettings)},
		{Code: "machine-changes", Blocks: always,
			Doc: "The pending spec changes do not require recreating an existing VM or container.",
			Run: plain(outdatedMachines)},
		{Code: "topology", Blocks: always,
			Doc: "A spec change must be safe to apply. For example, it must not put etcd's data or quorum at risk.",
			Run: plain(func(_ context.Context, in Input) []finding.Finding { return cluster.Refusals(in.Cluster) })},
		{Code: "host-count", Blocks: Up,
			Doc: "The spec has 1, 3 or 5 control-plane hosts, and 0, 1, 3 or 5 dedicated etcd hosts. An existing cluster may go down to 2 or 4 by removing a failed host.",
			Run: plain(evenHostCount)},
		{Code: "etcd-data", Blocks: reconcile | Reboot, Needs: risksEtcdData,
			Doc: "All etcd members have the same data. The check runs before a member is stopped, added or removed.",
			Run: plain(etcdData)},
		{Code: "adoption", Blocks: always | Reboot | RollBack, Needs: adopting,
			Doc: "While an adoption from kubeadm is open, the operation does not prevent its rollback.",
			Run: plain(openAdoption)},
		{Code: SpecFiles, InPlan: changes,
			Doc: "New hosts get the files that the components' settings name. The check runs when an adoption starts, and when a node is added.",
			Run: specFiles},
		{Code: Ownership, Blocks: Up, Needs: changes,
			Doc: "No unit, file or API object of someone else has a name that the run needs. Tools and the files of the container runtime are replaced with a warning.",
			Run: ownership},
		{Code: "removed-host-login", Blocks: always,
			Doc: "clusterctl can log in to each host that is being removed, to clean it up. Powered-off hosts are exempt.",
			Run: plain(func(_ context.Context, in Input) []finding.Finding { return barred(in.Cluster, in.Observed) })},
		{Code: stateEncryptionCheck, Blocks: always,
			Doc: "Keys and snapshots are encrypted before they are stored in a bucket, and never for the published test key. A restore, a recovery, a repair or a revocation may update unencrypted keys that the bucket already has.",
			Run: exposed},
		{Code: recipientsCheck, Blocks: always,
			Doc: "A new cluster does not list the published test key, the keys are not encrypted only for a sample, and `--yes` does not remove their encryption. Warns if your private key matches no recipient.",
			Run: recipients},
		{Code: "expressions", Blocks: always,
			Doc: "Authentication and authorization expressions compile.",
			Run: func(_ context.Context, in Input) ([]finding.Finding, error) { return Expressions(in.Cluster) }},
		{Code: "provider-id", InPlan: func(Input) bool { return true },
			Doc: "No Node has the provider ID of another autoscaled host.",
			Run: plain(foreignProviderIDs)},
		{Code: "kubeadm-admins", InPlan: func(Input) bool { return true }, Needs: apiResponds,
			Doc: "No OIDC issuer can claim the group of administrators that an adopted cluster keeps from kubeadm.",
			Run: plain(claimableAdmins)},
		{Code: "chart-values", InPlan: func(Input) bool { return true },
			Doc: "The spec has no value that `spec validate` warns about, such as an unquoted yes in chart values.",
			Run: plain(ambiguousValues)},
		{Code: "certificate-validity", InPlan: func(in Input) bool { return in.Operation == Up },
			Doc: "The current certificates are not valid for longer than the spec's validity period.",
			Run: plain(longerValidity)},
		{Code: "kubelet-args", InPlan: changes,
			Doc: "The kubelet's max-pods flag fits the node's pod CIDR, and its eviction-hard flag includes the memory and disk thresholds.",
			Run: plain(kubeletArgs)},
		{Code: "host-settings", Blocks: always, Needs: changes,
			Doc: "Each host accepts the changes to its files, sysctls, modules, units and containerd drop-ins.",
			Run: hostSettings},
		{Code: "pod-mtu", Blocks: reconcile, Needs: setsMTU,
			Doc: "The pod MTU fits the network interface of each node.",
			Run: podMTU},
		{Code: "equal-mtu", InPlan: anyRun, Unhealthy: true,
			Doc: "All nodes have the same MTU, unless spec.network.mtu sets that of the pods.",
			Run: plain(unequalMTUs)},
		{Code: "cni", Blocks: reconcile, Needs: hasOtherCNI,
			Doc: "The run neither deletes the DaemonSet of the CNI nor installs another CNI beside it.",
			Run: keptCNI},
		{Code: "isolated", Blocks: Up | Rotate | Restore,
			Doc: "In a run with changes, each host with a NotReady node or an unhealthy etcd member reaches a server on another host. [Most commands skip](conditions.md) a worker that does not.",
			Run: plain(isolatedHosts)},
		{Code: "cni-rollout", InPlan: changes, Needs: hasOtherCNI,
			Doc: "Warns if a change of the pod network reaches all nodes before one of them has been tested.",
			Run: plain(networkRollout)},
		{Code: "pod-range", AfterRun: changes, Needs: hasOtherCNI,
			Doc: "A CNI other than flannel assigns pod addresses within spec.network.podCIDR.",
			Run: onEnv(podRange)},
		{Code: "virtual-ip", Blocks: reconcile, Needs: setsVirtualIP,
			Doc: "The virtual IP is in the subnet of the control-plane hosts and nothing else uses it.",
			Run: virtualIP},
		{Code: "load-balancer", Blocks: reconcile, Needs: setsLoadBalancer,
			Doc: "The load balancer address pools contain no host or gateway address, and no other tool has installed MetalLB.",
			Run: loadBalancer},
		{Code: "bundle", Blocks: always,
			Doc: "The binaries and images to install match the bundle's manifest.",
			Run: plain(func(_ context.Context, in Input) []finding.Finding { return Unsendable(in.Planned, in.Bundles...) })},
		{Code: "component-versions", InPlan: changes,
			Doc: "The bundle has the same components as the one that was last applied. Otherwise, the check names the old and new versions, and what running pods keep.",
			Run: changedComponents},
		{Code: "deprecated-settings", InPlan: changes,
			Doc: "The spec uses no kube-proxy mode that Kubernetes has deprecated, and enables no API version that it has removed.",
			Run: plain(deprecatedSettings)},
		{Code: "end-of-life", InPlan: changes,
			Doc: "Upstream still publishes patches for the spec's Kubernetes version.",
			Run: plain(func(_ context.Context, in Input) []finding.Finding {
				return endOfLife(in.Cluster.Release.Kubernetes, time.Now())
			})},
		{Code: "webhooks", Blocks: reconcile | Reboot, Unhealthy: true,
			Doc: "Admission webhooks that fail closed have a ready endpoint.",
			Run: plain(deadWebhooks)},
		{Code: "external-etcd", Blocks: reconcile,
			Doc: "The external etcd is reachable and the key prefix belongs to this cluster.",
			Run: onEnv(AskExternalEtcd)},
		{Code: "etcd-quota", Blocks: always, Needs: etcdMayRespond,
			Doc: "If the spec lowers the etcd quota, the new quota must be large enough for the current database.",
			Run: plain(func(ctx context.Context, in Input) []finding.Finding { return ShrunkQuota(ctx, in.Env, in.Planned) })},
		{Code: "network-policies", Blocks: reconcile, Needs: apiResponds,
			Doc: "Fails if a spec change would turn NetworkPolicy enforcement on or off as a side effect. To pass, set spec.network.networkPolicies to `enforce` or `ignore`.",
			Run: plain(func(ctx context.Context, in Input) []finding.Finding {
				return TurnedPolicies(ctx, in.Env, in.Cluster.Facts)
			})},
		{Code: "default-accounts", InPlan: changes, Needs: apiResponds,
			Doc: "Warns if a default ServiceAccount has role bindings, because `up` turns off token automounting for that account.",
			Run: plain(func(ctx context.Context, in Input) []finding.Finding {
				return NewlyTokenless(ctx, in.Env, in.Cluster.Facts)
			})},
		{Code: "pod-security", Blocks: reconcile | Reboot, Needs: apiResponds,
			Doc: "Pods that a drain will evict still pass Pod Security admission, so they can be recreated.",
			Run: plain(podSecurity)},
		{Code: "addon-pod-security", InPlan: changes, Needs: apiResponds,
			Doc: "Pod Security admits the pods of the spec's add-ons.",
			Run: addonPods},
		{Code: "manifests", Blocks: Up,
			Doc: "The API server accepts the objects of the spec's manifests and charts in a dry run. A rejection is only a warning if other planned changes might resolve it.",
			Run: plain(rejectedManifests)},
		{Code: "budgets", Blocks: reconcile | Reboot, Needs: func(in Input) bool { return apiResponds(in) || len(in.Drained) > 0 },
			Doc: "PodDisruptionBudgets allow draining each host that is being removed or rebooted, and evicting the pods that new labels or taints displace.",
			Run: plain(budgets)},
		{Code: "rollout-checks", Blocks: Up | Rotate | Reboot,
			Doc: "The checks and hooks of spec.upgradePolicy are valid: expressions compile, selections match objects, and programs exist. No command is run.",
			Run: plain(rolloutChecks)},
		{Code: "workload-downtime", InPlan: stopsPods, Needs: func(in Input) bool { return apiResponds(in) && stopsPods(in) },
			Doc: "Each workload on a node that will be drained has a ready replica on another node, or gets one first, and its pods fit there. The run interrupts no Job, and evicts no pod that lacks a controller or tolerates the cordon.",
			Run: plain(workloadDowntime)},
		{Code: strandedCheck, Blocks: Up | Rotate | Reboot, Needs: func(in Input) bool { return apiResponds(in) && stopsPods(in) },
			Doc: "Each ready pod that is evicted or restarted can start again, with its tolerations, selectors, affinities, volumes and quota.",
			Run: plain(strandedPods)},
		{Code: "cloud-volumes", Blocks: reconcile,
			Doc: "The cloud's CSI driver is not removed while it has PersistentVolumes.",
			Run: plain(cloudVolumes)},
		{Code: "zone-volumes", Blocks: reconcile, Needs: apiResponds,
			Doc: "A zone with bound PersistentVolumes keeps a node for workloads. To remove its last node anyway, name the host with `--allow-remove`.",
			Run: plain(zoneVolumes)},
		{Code: "cloud-settings", InPlan: inCloud, Needs: inCloud,
			Doc: "Pods cannot read their node's cloud credentials, load balancers can probe the nodes, and the CSI driver gets an API endpoint and the spec's tags.",
			Run: plain(cloudSettings)},
		{Code: localVolumesCheck, Blocks: reconcile,
			Doc: "Hosts that are being removed or recreated hold no data of a PersistentVolume, and have no data disks. To accept the loss, name the host with `--allow-remove` or in spec.allowRemove.",
			Run: plain(localData)},
		{Code: "arguments", Blocks: always, Needs: keepsVersion,
			Doc: "The component flags in the spec are valid. Only components that are about to start or restart are checked. The check runs their binaries locally, so it needs a bundle for your machine's OS and architecture.",
			Run: startedArguments},
		{Code: "upgrade-arguments", Blocks: reconcile, Needs: upgrades,
			Doc: "During an upgrade, the new binaries accept the flags that they will be started with.",
			Run: tryArguments},
		{Code: "upgrade-readiness", Blocks: reconcile, Needs: upgrades,
			Doc: "The cluster is ready for an upgrade. The check covers etcd health, certificate expiration, deprecated APIs and CRD storage versions.",
			Run: upgradeReadiness},
		{Code: "etcd-latency", InPlan: upgrades, Needs: etcdHasQuorum,
			Doc: "etcd has low disk latency and a stable leader.",
			Run: onEnv(slowEtcd)},
		{Code: "control-plane-load", Needs: apiResponds,
			Doc: "etcd is less than 80% full, and no API server delays or rejects requests. Otherwise, the check names the largest resources and the busiest clients.",
			Run: plain(controlPlaneLoad)},
		{Code: "etcd-redundancy",
			Doc: "etcd has enough members to tolerate the failure of one.",
			Run: onEnv(faultTolerance)},
		{Code: defaultsCheck, Blocks: Up,
			Doc: "A new default that could affect a workload or a login has been chosen in the spec. Replacements and repairs leave such a default pending instead. `doctor` names the defaults that are pending.",
			Run: newDefaults},
		{Code: "etcd-firewall",
			Doc: "A firewall that clusterctl manages admits only control-plane and etcd hosts to etcd, unless spec.host.etcdClients says otherwise.",
			Run: plain(wideEtcdRules)},
		{Code: "skipped-firewall", InPlan: changes,
			Doc: "A run that adds a host skips no host whose ufw or firewalld must admit it.",
			Run: plain(skippedFirewalls)},
		{Code: "tunnel-filter",
			Doc: "Each node accepts tunnel packets only from the cluster's nodes and from spec.network.tunnelPeers. Otherwise, the filter blocks only pods.",
			Run: plain(openTunnels)},
		{Code: "etcd-data-on-worker",
			Doc: "No worker has the etcd data or backups that it kept from an earlier role.",
			Run: plain(etcdDataOnWorkers)},
		{Code: "etcd-zones",
			Doc: "In a cluster with several zones, etcd keeps its quorum if one zone fails.",
			Run: onEnv(zoneMajority)},
		{Code: "cordons", Needs: apiResponds,
			Doc: "No node was left cordoned by an operator. This is an error if no other node accepts workloads.",
			Run: plain(cordons)},
		{Code: "reserved",
			Doc: "The kubelets reserve CPU and memory for the system and the control plane.",
			Run: plain(reservations)},
		{Code: "go-toolchain",
			Doc: "The bundle has the security fixes of the Go toolchain that this clusterctl builds with.",
			Run: plain(outdatedToolchains)},
		{Code: "extensions", Needs: apiResponds,
			Doc: "All APIServices respond, NetworkPolicies are enforced, no Service sets externalIPs, and no VolumeAttachment refers to a missing node.",
			Run: onEnv(JudgeExtensions)},
		{Code: "addons", AfterRun: anyRun, Needs: apiResponds, Unhealthy: true,
			Doc: "The workloads of the spec's add-ons are available.",
			Run: onEnv(JudgeAddons)},
		{Code: "access", AfterRun: anyRun, Needs: apiResponds,
			Doc: "The roles in spec.access exist.",
			Run: onEnv(JudgeRoles)},
		{Code: "outside-names", AfterRun: changes, Needs: apiResponds,
			Doc: "Cluster DNS resolves external names.",
			Run: plain(func(ctx context.Context, in Input) []finding.Finding { return JudgeNames(ctx, in.Env, in.dnsTimeout) })},
		{Code: "endpoint", InPlan: changesEndpoint, AfterRun: anyRun, Needs: hasEndpoint,
			Doc: "The endpoint in the kubeconfig leads to an API server of this cluster, with a valid certificate.",
			Run: plain(endpoint)},
		{Code: "logins", InPlan: startsAPI, AfterRun: changes,
			Doc: "The API servers can reach the OIDC issuers and the authentication and authorization webhooks.",
			Run: plain(func(ctx context.Context, in Input) []finding.Finding {
				return JudgeLogins(ctx, in.Env, in.Observed.Reports)
			})},
		{Code: "workloads", Needs: apiResponds,
			Doc: "Workloads are running and can tolerate a node drain.",
			Run: plain(workloads)},
	}
}

func anyRun(Input) bool            { return true }
func changes(in Input) bool        { return in.Changes }
func apiResponds(in Input) bool    { return in.Observed.APIError == nil }
func etcdMayRespond(in Input) bool { return in.Observed.EtcdError == nil }
func etcdHasQuorum(in Input) bool  { return in.Cluster.Etcd.Members.Alive() > 0 }

func reboots(in Input) bool { return len(in.Rebooted) > 0 }

// etcdDown is false during a restore, which stops etcd on purpose.
func etcdDown(in Input) bool {
	return in.Cluster.Etcd.Condition.Unavailable() && !in.Cluster.HalfRestored()
}

// upgrades is false for a damaged bundle, whose binaries must not be run.
func upgrades(in Input) bool {
	return len(in.Path.Stops) > 0 && len(Unsendable(in.Planned, in.Bundles...)) == 0
}

// keepsVersion is false for an upgrade and for a damaged bundle.
func keepsVersion(in Input) bool {
	return len(in.Path.Stops) == 0 && len(Unsendable(in.Planned, in.Bundles...)) == 0
}

// plain adapts a check that returns no error.
func plain(check func(context.Context, Input) []finding.Finding) Func {
	return func(ctx context.Context, in Input) ([]finding.Finding, error) { return check(ctx, in), nil }
}

// onEnv adapts a check that needs only the cluster.
func onEnv(check func(context.Context, *engine.Env) []finding.Finding) Func {
	return func(ctx context.Context, in Input) ([]finding.Finding, error) { return check(ctx, in.Env), nil }
}
