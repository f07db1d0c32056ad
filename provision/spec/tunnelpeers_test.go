package spec

import (
	"fmt"
	"strings"
	"testing"
)

func TestTunnelPeersAreAddressesOrRanges(t *testing.T) {
	parse := func(network string) (*Cluster, error) {
		return Parse("spec.yaml", []byte("{apiVersion: clusterctl/v1alpha1, kind: Cluster, metadata: {name: dev}, "+
			"spec: {kubernetes: {version: v1.37.4}, provider: {local: {}}, controlPlane: {replicas: 1}, network: {"+network+"}}}"))
	}
	c, err := parse(`tunnelPeers: [192.0.2.1, "2001:db8::/64"]`)
	if err != nil || fmt.Sprint(c.Spec.Network.TunnelPeerRanges()) != "[192.0.2.1/32 2001:db8::/64]" {
		t.Errorf("error %v", err)
	}
	const invalid = "spec.network.tunnelPeers[0]: must be an IP address or a CIDR"
	for network, want := range map[string]string{
		"tunnelPeers: [192.0.2.1/24]":           invalid,
		"tunnelPeers: [gateway]":                invalid,
		`tunnelPeers: ["fe80::1%eth0"]`:         invalid,
		`tunnelPeers: ["::ffff:192.0.2.1"]`:     invalid,
		"cni: calico, tunnelPeers: [192.0.2.1]": "list the peers as external nodes in the FelixConfiguration",
	} {
		if _, err := parse(network); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", network, err, want)
		}
	}
}
