package check

import (
	"net/netip"
	"strings"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/e2e/hosttest"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestLoadBalancerConflicts(t *testing.T) {
	own := netip.MustParsePrefix("192.0.2.11/25")
	nets := []observe.Net{{Prefix: own}, {Prefix: netip.MustParsePrefix("198.51.100.7/24")}, {Interface: "kube-ipvs0", Prefix: netip.MustParsePrefix("192.0.2.65/32")}}
	definition := resource.Key{Kind: resource.KindManifest, Name: "CustomResourceDefinition.apiextensions.k8s.io//ipaddresspools.metallb.io"}
	for _, tt := range []struct {
		pool, want string
		installed  bool
	}{
		{pool: "192.0.2.64/28"},
		{pool: "198.51.100.240/28"},
		{pool: "192.0.2.8/29", want: "addresses[0]: 192.0.2.8/29 contains 192.0.2.11, which is an address of cp"},
		{pool: "198.51.100.7", want: "an address of cp"},
		{pool: "192.0.2.0/30", want: "192.0.2.1, which is a gateway"},
		{pool: "192.0.2.112/28", want: "192.0.2.127, which is the broadcast address of 192.0.2.0/25"},
		{pool: "203.0.113.9", want: "outside the hosts' subnets"},
		{pool: "192.0.2.64/28", installed: true, want: "uninstall MetalLB and its CRDs, or remove spec.addons.loadBalancer"},
	} {
		c := &cluster.Model{Desired: cluster.Desired{Spec: &spec.Cluster{}}}
		c.Spec.Spec.Addons.LoadBalancer = &spec.LoadBalancerAddon{Addresses: []string{tt.pool}}
		c.Inventory.Hosts = []inventory.Host{{Name: "cp", Role: inventory.ControlPlane, Address: own.Addr()}}
		fake := hosttest.NewFake("cp")
		fake.Handle(hosttest.Print("default via 192.0.2.1 dev eth0\n"), "sh")
		in := Input{Env: &engine.Env{Clients: &access.Clients{Cluster: c, Hosts: host.NewPool(c.Inventory, func(inventory.Host) host.Host { return fake })}}}
		in.Observed.Reports = map[string]observe.Report{"cp": {Nets: nets}}
		in.Cluster.Facts = resource.Facts{definition: {Exists: true, Foreign: tt.installed}}
		found, err := loadBalancer(t.Context(), in)
		if err != nil || (len(found) == 0) != (tt.want == "") || len(found) > 0 && !strings.Contains(found[0].Text(), tt.want) {
			t.Errorf("%s: %v, %v, want %q", tt.pool, found, err, tt.want)
		}
	}
}
