package components_test

import (
	"testing"

	"clusterctl/components/linux"
	"clusterctl/components/resource"
	"clusterctl/e2e/golden"
)

// TestGoldenTunnelRules writes the rules through which the tests of clusterctl-policies send packets.
func TestGoldenTunnelRules(t *testing.T) {
	n := nodes(t, plain())[0]
	n.Spec.Spec.Network.PodCIDR = "10.0.0.0/15,fd00::/31"
	n.Spec.Spec.Network.TunnelPeers = []string{"10.9.0.3", "fd00:9::3", "10.1.0.0/16"}
	for _, r := range linux.TunnelFilter(n) {
		if file, ok := r.(resource.File); ok && file.Path == linux.TunnelRulesPath {
			golden.Check(t, "policies/build/1/testdata/tunnel.nft", string(file.Content))
			return
		}
	}
	t.Error("the node has no rules")
}
