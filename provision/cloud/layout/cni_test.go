package layout

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

func TestCNIPresetPortsAreOpenBetweenNodes(t *testing.T) {
	for cni, want := range map[string]string{"cilium": "udp/8472 tcp/4240 tcp/4244 tcp/179", "calico": "udp/4789 tcp/5473 tcp/179"} {
		s := cluster(3)
		s.Spec.Network.CNI, s.Spec.Network.Ports = cni, []string{"tcp/179"}
		var got []string
		for _, r := range podNetwork(s, spec.CloudAccess{}, nil) {
			if r.From == Workers && r.To == ControlPlanes {
				got = append(got, r.Protocol+"/"+r.PortText())
			}
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: got ports %v, want %s", cni, got, want)
		}
	}
}
