package spec

import (
	"fmt"
	"strings"
	"testing"
)

func parseNetwork(network string) (*Cluster, error) {
	return Parse("spec.yaml", []byte("{apiVersion: clusterctl/v1alpha1, kind: Cluster, metadata: {name: dev}, "+
		"spec: {kubernetes: {version: v1.37.4}, provider: {local: {}}, controlPlane: {replicas: 1}, network: {"+network+"}}}"))
}

func TestTunnelPeersAreAddressesOrRanges(t *testing.T) {
	c, err := parseNetwork(`tunnelPeers: [192.0.2.1, "2001:db8::/64"]`)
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
		if _, err := parseNetwork(network); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: error %v, want %q", network, err, want)
		}
	}
}

func TestTunnelPeersWarnIfTheyAdmitLessThanTheySeemTo(t *testing.T) {
	for peers, want := range map[string]string{
		"0.0.0.0":           "to admit any sender, list 0.0.0.0/0 and ::/0",
		`"::"`:              "to admit any sender, list 0.0.0.0/0 and ::/0",
		"10.0.0.0/8":        "list only the senders outside the cluster",
		`0.0.0.0/0, "::/0"`: "",
		"192.0.2.0/24":      "",
	} {
		c, err := parseNetwork("podCIDR: 10.244.0.0/16, tunnelPeers: [" + peers + "]")
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, warning := range c.Warnings {
			got += warning.Suggestion.String()
		}
		if got != want {
			t.Errorf("%s: the warnings suggest %q, want %q", peers, got, want)
		}
	}
}
