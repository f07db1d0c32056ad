package phases_test

import (
	"strings"
	"testing"

	"clusterctl/e2e/phasetest"
	"clusterctl/phases/model/cluster"
)

func TestDualStackIsOnlyForNewClusters(t *testing.T) {
	const pods, services = "10.244.0.0/16,fd00:10:244::/56", "10.96.0.0/16,fd00:10:96::/112"
	for want, live := range map[string]cluster.LiveSettings{
		"spec.network.podCIDR cannot be changed: the spec has " + pods + ", but the cluster uses 10.244.0.0/16": {PodCIDR: "10.244.0.0/16", NodeMask: 24},
		"spec.network.serviceCIDR cannot be changed":                                                            {ServiceCIDR: "10.96.0.0/16"},
		"spec.network.nodeMaskIPv6 is 64, but the cluster uses 68":                                              {PodCIDR: pods, NodeMask: 24, NodeMaskIPv6: 68},
	} {
		c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 1, ""), phasetest.NewSecrets(t))
		n := &c.Spec.Spec.Network
		n.PodCIDR, n.ServiceCIDR, n.NodeMaskIPv6, c.Live = pods, services, 64, live
		if refused := cluster.Refusals(c); len(refused) != 1 || !strings.Contains(refused[0].Message, want) {
			t.Errorf("refused %+v, want only %q", refused, want)
		}
	}
}
