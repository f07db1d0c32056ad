package network

import (
	"fmt"
	"testing"

	"clusterctl/components/release"
	"clusterctl/provision/spec"
)

func TestTunnelPorts(t *testing.T) {
	for _, c := range []struct {
		network spec.Network
		want    string
	}{
		{spec.Network{CNI: "flannel"}, "[8472]"},
		{spec.Network{CNI: "flannel", VXLANPort: 4789, TunnelPeers: []string{"0.0.0.0/0"}}, "[4789]"},
		{spec.Network{CNI: "flannel", TunnelPeers: []string{"::/0", "0.0.0.0/0"}}, "[]"},
		{spec.Network{CNI: "cilium", Ports: []string{"udp/6081", "tcp/179"}}, "[6081 8472]"},
		{spec.Network{CNI: "cilium", Ports: []string{"udp/51871", "udp/53", "udp/30000-32767"}}, "[8472]"},
		{spec.Network{CNI: "none", Ports: []string{"udp/4000-7000", "udp/8473"}}, "[4789 6081 8473]"},
		{spec.Network{CNI: "calico"}, "[]"},
		{spec.Network{CNI: "none"}, "[]"},
		{spec.Network{CNI: "none", DaemonSet: "kube-flannel/kube-flannel-ds", Ports: []string{"udp/8472"}}, "[8472]"},
		{spec.Network{CNI: "none", DaemonSet: "kube-system/cilium"}, "[8472]"},
		{spec.Network{CNI: "none", DaemonSet: "kube-system/antrea-agent", Ports: []string{"udp/6081"}}, "[6081]"},
	} {
		if got := fmt.Sprint(TunnelPorts(c.network)); got != c.want {
			t.Errorf("%+v: %s, want %s", c.network, got, c.want)
		}
		if FiltersTunnel(c.network, release.AdoptedFormat()) {
			t.Errorf("%+v: an open adoption gets the filter", c.network)
		}
	}
}
