package check

import (
	"context"
	"slices"
	"strings"

	"clusterctl/components/linux"
	"clusterctl/components/network"
	"clusterctl/components/release"
	"clusterctl/components/selinux"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

const defaultsCheck = "new-defaults"

// changedDefault is a default that an existing cluster gets from up.
type changedDefault struct {
	member release.Defaults
	text   string
	// matters reports whether the default changes anything in this cluster.
	matters bool
	// choice returns the findings that stop up until the spec chooses; it may be nil.
	choice Func
}

func changedDefaults(c *cluster.Model) []changedDefault {
	s := c.Spec.Spec
	anyNode := func(holds func(inventory.Host) bool) bool { return slices.ContainsFunc(c.Inventory.Nodes(), holds) }
	hasEtcd, flannel := len(c.Inventory.Members()) > 0, network.Of(s.Network).Brought()
	return []changedDefault{
		{release.ImageNames, "bundled images are named clusterctl.local/NAME on the nodes; the pods of bundled add-ons restart", true, imageUsers},
		{release.UnitSettings, "services may take 15 minutes to start, and unit files outside the CIS Benchmark get mode 0644", true, nil},
		{release.GracefulShutdown, "a node stops its pods gracefully before it shuts down",
			anyNode(func(h inventory.Host) bool { return !c.Spec.KubeletLayers(h.Pool).Sets("shutdownGracePeriod") }), nil},
		{release.IPv6MTU, "new pods get an MTU that fits the IPv6 tunnel; running pods keep theirs", flannel && s.Network.HasIPv6() && s.Network.MTU == 0, nil},
		{release.AWSBalancerLabel, "control-plane nodes are not backends of Service load balancers",
			s.Provider.AWS != nil && s.Provider.CloudControlled() && !c.Spec.PlanesSchedulable(), nil},
		{release.NetworkManager, "NetworkManager ignores the devices of the CNI", !s.Network.IsPreset() && len(network.ForeignOf(s.Network).Unmanaged) > 0 &&
			anyNode(func(h inventory.Host) bool { return c.HostFacts(h.Name).NetworkManager }), nil},
		{release.WorkloadRecovery, "a rollout stops if a workload does not recover", s.UpgradePolicy.WorkloadTimeout == "", nil},
		{release.CloudIntegration, "the CNI and the CSI controller get the settings for their cloud; their pods may restart",
			s.Provider.Cloud() != nil, plain(cloudIntegrationChoice)},
		{release.Networkd, "systemd-networkd keeps the routes of the CNI", !flannel && anyNode(func(h inventory.Host) bool { return c.HostFacts(h.Name).Networkd }), nil},
		{release.CorruptionChecks, "etcd compares the members' data at startup and after each compaction", hasEtcd, nil},
		{release.WatchProgress, "etcd sends progress notifications to idle watches every 5 seconds", hasEtcd && s.Etcd.Args["watch-progress-notify-interval"] == "", nil},
		{release.Isolation, "the API load balancer, the virtual IP and the NetworkPolicy service run isolated from the host's files", true, nil},
		{release.KubeadmGroups, "the API servers reject OIDC tokens with a group that starts with kubeadm:", len(s.Authentication.JWT) > 0, plain(kubeadmGroupsChoice)},
		{release.EtcdPorts, "host firewalls keep workers and pods from etcd's ports", s.Host.EtcdClients == "" && len(etcdFirewalls(c)) > 0, plain(etcdPortsChoice)},
		{release.HubbleRenewal, "a CronJob renews Hubble's certificates, unless the chart's values choose another method", s.Network.CNI == "cilium", hubbleChoice},
		{release.BlockingDrains, "a blocked drain of a control-plane node stops an upgrade", true, nil},
		{release.PolicyEnforcement, "NetworkPolicies are enforced with kubeProxy: " + s.Network.KubeProxy, // The check network-policies asks for the choice.
			flannel && s.Network.NetworkPolicies == "" && s.Network.KubeProxy != "nftables", nil},
		{release.WebhookDenial, "the API servers deny a request if its authorization webhook fails",
			slices.ContainsFunc(s.Authorization.Webhooks, func(w spec.AccessWebhook) bool { return w.FailurePolicy == "" }), plain(webhookChoice)},
		{release.TunnelFilter, "pods cannot send to the pod network's tunnel port; with flannel, only nodes and spec.network.tunnelPeers can",
			len(network.TunnelPorts(s.Network)) > 0, nil},
	}
}

// DescribeDefaults returns a sentence for each default in the set that changes anything in the cluster.
func DescribeDefaults(c *cluster.Model, set release.Defaults) (out []string) {
	if set == 0 {
		return nil
	}
	for _, d := range changedDefaults(c) {
		if set.Has(d.member) && d.matters {
			out = append(out, d.text)
		}
	}
	return out
}

// newDefaults stops a run whose new defaults need a choice in the spec. For doctor, it names the defaults that the cluster lacks.
func newDefaults(ctx context.Context, in Input) (out []finding.Finding, err error) {
	c := in.Cluster
	if in.Operation == None {
		return append(pendingDefaults(c), keptSELinux(c)...), nil
	}
	if !c.NewDefaults.Has(release.WorkloadDefaults) || !apiResponds(in) {
		return nil, nil
	}
	for _, d := range changedDefaults(c) {
		if !c.NewDefaults.Has(d.member) || !d.matters || d.choice == nil {
			continue
		}
		found, err := d.choice(ctx, in)
		if err != nil {
			return nil, err
		}
		out = append(out, found...)
	}
	return out, nil
}

func pendingDefaults(c *cluster.Model) (out []finding.Finding) {
	if c.Reversible() {
		return nil // Finalizing applies them, and the open adoption has its own finding.
	}
	do := remedy.Do("to apply it").Run("clusterctl", "up", c.Spec.Path)
	for _, text := range DescribeDefaults(c, c.Format.Pending) {
		out = append(out, finding.Finding{Check: defaultsCheck, Severity: finding.SeverityWarning, Message: "a new default is pending: " + text, Remedy: do})
	}
	return out
}

// keptSELinux names the safer setting for SELinux. The checks reserved and firewall cover the other kept defaults.
func keptSELinux(c *cluster.Model) []finding.Finding {
	settings := c.Spec.Spec.Host
	hosts := slices.DeleteFunc(c.Inventory.Names(), func(name string) bool { return !c.HostFacts(name).SELinuxTools })
	if len(hosts) == 0 || settings.SELinux != "" || selinux.Managed(settings, c.Format) {
		return nil
	}
	return []finding.Finding{{Check: "selinux", Severity: finding.SeverityWarning, Message: "SELinux is enabled on " + strings.Join(hosts, ", ") + ", but confines no pod",
		Remedy: remedy.Do("to confine pods, set spec.host.selinux: manage").Then("to keep the hosts unchanged, set it to ignore")}}
}

// etcdFirewalls returns the etcd members whose firewall clusterctl manages.
func etcdFirewalls(c *cluster.Model) (hosts []string) {
	for _, h := range c.Inventory.Members() {
		if len(linux.Firewall(c.Node(h))) > 0 {
			hosts = append(hosts, h.Name)
		}
	}
	return hosts
}
