package static

import (
	"net/netip"
	"strings"
	"testing"
)

func TestDualStackResolvesBothFamilies(t *testing.T) {
	s := load(t, "", "{name: a, address: a.example.com}", "  network: {podCIDR: 'fd00:1::/56,10.244.0.0/16', serviceCIDR: 'fd00:2::/112,10.96.0.0/16'}\n")
	known := names{"ip6 a.example.com": {netip.MustParseAddr("2001:db8::1")}}
	p := &Provider{resolver: known}
	if _, err := p.Inventory(t.Context(), s); err == nil || !strings.Contains(err.Error(), "spec.network.podCIDR is dual-stack, but host a resolves only to an IPv6 address") {
		t.Errorf("error %v", err)
	}
	known["ip4 a.example.com"] = []netip.Addr{netip.MustParseAddr("192.0.2.1")}
	inv, err := p.Inventory(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	if got := inv.Hosts[0].AddressList(); got != "2001:db8::1,192.0.2.1" {
		t.Errorf("addresses %s", got)
	}
}
