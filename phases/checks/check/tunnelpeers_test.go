package check

import (
	"testing"

	"clusterctl/components/release"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/spec"
)

func TestTunnelFilterWarnsOfNodesThatDoNotLearnTheirPeers(t *testing.T) {
	in := gettingDefaults(sshCluster(t, ""))
	requireResults(t, plain(openTunnels), in)
	in.Observed.Vitals = map[string]observe.Vitals{"worker-1": observe.ParseVitals("tunnel-lease expired\n")}
	requireResults(t, plain(openTunnels), in, "warning: the tunnel filter of worker-1 blocks only pods, because it does not learn the addresses of the nodes; "+
		`if an earlier release built the bundle, rebuild it and run "up"; otherwise, read the unit's log: clusterctl ssh`)
	in.Cluster.Format.Pending = release.TunnelFilter
	requireResults(t, plain(openTunnels), in)
}

func TestTunnelFilterWarnsThatItBlocksOnlyPodsWithOtherCNIs(t *testing.T) {
	requireResults(t, plain(openTunnels), gettingDefaults(sshCluster(t, "  network: {cni: cilium}\n")), "warning: make sure that a firewall admits only the nodes to UDP port 8472")
	requireResults(t, plain(openTunnels), gettingDefaults(sshCluster(t, "  network: {cni: calico}\n")))
}

func TestANewWebhookNeedsNoChoice(t *testing.T) {
	c := sshCluster(t, "")
	c.Spec.Spec.Authorization.Webhooks = []spec.AccessWebhook{{Name: "corp"}}
	requireResults(t, newDefaults, gettingDefaults(c))
}
