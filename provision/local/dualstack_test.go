package local

import (
	"strings"
	"testing"
)

func TestHostsGetAnAddressInEachSubnet(t *testing.T) {
	for subnet, want := range map[string]string{
		"fd89::/64":              "fd89::15",
		"10.89.7.0/24,fd89::/64": "10.89.7.21,fd89::15",
		"fd89::/64,10.89.7.0/24": "fd89::15,10.89.7.21",
	} {
		s := example()
		s.Spec.Provider.Local.Subnet = subnet
		inv, err := Plan(s)
		if err != nil {
			t.Fatal(err)
		}
		if h, _ := inv.Get("dev-default-1"); h.AddressList() != want || h.SSH.Address != h.Address.String() {
			t.Errorf("%s: %+v", subnet, h)
		}
	}
}

func TestFamiliesOfLocalHostsCannotChange(t *testing.T) {
	s := example()
	s.Spec.Provider.Local.Subnet = "10.89.7.0/24,fd89::/64"
	l, err := newLayout(s)
	if err != nil {
		t.Fatal(err)
	}
	if err := l.checkFamilies("10.89.8.0/24,fd88::/64"); err != nil {
		t.Error(err)
	}
	const want = "spec.network.podCIDR: the IP families cannot be changed: the spec has IPv4,IPv6, but cluster dev was created with IPv4; " +
		"revert the ranges; to change the families, delete the cluster first: clusterctl down SPEC"
	if err := l.checkFamilies("10.89.7.0/24"); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("error %v", err)
	}
}
