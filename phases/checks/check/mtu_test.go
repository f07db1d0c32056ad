package check

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"clusterctl/components/release"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestPodMTU(t *testing.T) {
	const ipv4, dual = "10.244.0.0/16", "10.244.0.0/16,fd00::/56"
	for _, tt := range []struct {
		pods      string
		link, mtu int
		pending   release.Defaults
		want      string
	}{
		{ipv4, 1500, 1450, 0, ""},
		{ipv4, 1500, 1451, 0, "must be at most 1450"},
		{dual, 1500, 1450, 0, "must be at most 1430"},
		{dual, 1500, 0, 0, ""},
		{dual, 1340, 0, 0, "pods would get MTU 1270, but IPv6 needs at least 1280"},
		{"fd00::/56", 1500, 0, release.IPv6MTU, "set spec.network.mtu: 1430, run up, and then reboot the nodes"},
		{"fd00::/56", 1500, 1430, release.IPv6MTU, ""},
	} {
		own := netip.MustParsePrefix("192.0.2.11/24")
		c := &cluster.Model{Desired: cluster.Desired{Spec: &spec.Cluster{}}}
		c.Spec.Spec.Network, c.Format.Pending = spec.Network{PodCIDR: tt.pods, MTU: tt.mtu}, tt.pending
		c.Inventory.Hosts = []inventory.Host{{Name: "cp", Role: inventory.ControlPlane, Address: own.Addr()}}
		in := Input{Env: &engine.Env{Clients: &access.Clients{Cluster: c}}}
		in.Observed.Reports = map[string]observe.Report{"cp": {Nets: []observe.Net{{Interface: "eth0", Prefix: own, MTU: tt.link}}}}
		found, err := podMTU(t.Context(), in)
		if err != nil || (len(found) == 0) != (tt.want == "") || !strings.Contains(fmt.Sprint(found), tt.want) {
			t.Errorf("%+v: %v, %v", tt, found, err)
		}
	}
}

func TestNodesWithDifferentMTUsAreReported(t *testing.T) {
	c := &cluster.Model{Desired: cluster.Desired{Spec: &spec.Cluster{}}}
	c.Spec.Spec.Network.PodCIDR, c.Spec.Spec.Network.CNI = "10.244.0.0/16", "flannel"
	in := Input{Env: &engine.Env{Clients: &access.Clients{Cluster: c}}}
	in.Observed.Reports = map[string]observe.Report{}
	add := func(name string, mtu int) {
		own := netip.MustParsePrefix(fmt.Sprintf("192.0.2.%d/24", len(c.Inventory.Hosts)+1))
		c.Inventory.Hosts = append(c.Inventory.Hosts, inventory.Host{Name: name, Role: inventory.Worker, Address: own.Addr()})
		in.Observed.Reports[name] = observe.Report{Nets: []observe.Net{{Interface: "eth0", Prefix: own, MTU: mtu}}}
	}
	add("w-1", 9000)
	add("w-2", 9000)
	add("unknown", 0)
	if found := unequalMTUs(t.Context(), in); len(found) > 0 {
		t.Errorf("findings %v", found)
	}
	add("w-3", 1500)
	const want = "the MTU is 1500 on w-3, but 9000 on w-1, w-2, so large packets between their pods are lost; " +
		"give all hosts the same MTU, or set spec.network.mtu: 1450 and run up; then reboot the nodes"
	if found := unequalMTUs(t.Context(), in); len(found) != 1 || found[0].Text() != want {
		t.Errorf("findings %v", found)
	}
}
