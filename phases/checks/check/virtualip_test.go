package check

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"testing"

	"clusterctl/e2e/hosttest"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestVirtualIPMustBeFreeAndInTheSubnet(t *testing.T) {
	const answered = "192.0.2.9 dev eth0 lladdr 02:00:00:00:00:01 REACHABLE\n"
	own, held := netip.MustParsePrefix("192.0.2.1/24"), netip.MustParsePrefix("192.0.2.7/32")
	for _, tt := range []struct{ ip, neighbours, want string }{
		{"192.0.2.9", "192.0.2.9 dev eth0 INCOMPLETE\n", ""},
		{"192.0.2.7", answered, ""},
		{"192.0.2.9", answered, "02:00:00:00:00:01; choose an unused address in the subnet of the control-plane hosts"},
		{"192.0.2.1", "", "is already an address of cp"},
		{"198.51.100.9", "", "is not a usable address in the subnet 192.0.2.0/24"},
	} {
		c := &cluster.Model{Desired: cluster.Desired{Spec: &spec.Cluster{}}}
		c.Spec.Spec.ControlPlane.VirtualIP = tt.ip
		c.Inventory.Hosts = []inventory.Host{{Name: "cp", Role: inventory.ControlPlane, Address: own.Addr()}}
		fake := hosttest.NewFake("cp")
		fake.Handle(hosttest.Print(tt.neighbours), "sh")
		fake.HandleDial(func(context.Context, string, string) (net.Conn, error) { return nil, context.DeadlineExceeded })
		in := Input{Env: &engine.Env{Clients: &access.Clients{Cluster: c, Hosts: host.NewPool(c.Inventory, func(inventory.Host) host.Host { return fake })}}}
		in.Observed.Reports = map[string]observe.Report{"cp": {Nets: []observe.Net{{Prefix: own}, {Prefix: held, Dynamic: true}}}}
		found, err := virtualIP(t.Context(), in)
		if err != nil || (len(found) == 0) != (tt.want == "") || len(found) > 0 && !strings.Contains(found[0].Text(), tt.want) {
			t.Errorf("%s: %v, %v, want %q", tt.ip, found, err, tt.want)
		}
	}
}
