package dataplane

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes/fake"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

func TestDriftIsReportedInsteadOfFirewall(t *testing.T) {
	h := hosttest.NewFake("w-1")
	h.Handle(hosttest.Print("[subnet]\n"), "sh")
	inv := inventory.Inventory{Hosts: []inventory.Host{{Name: "w-1"}}}
	d := Diagnosis{API: fake.NewClientset(), Pool: host.NewPool(inv, func(inventory.Host) host.Host { return h }), Hosts: inv.Hosts, Parallel: 1, SpecPath: "spec.yaml"}
	faults := map[string][]error{"w-1": {about(t.Context(), "w-2", tunnelTimeout{error: context.DeadlineExceeded})}}
	if err := d.Explain(t.Context(), faults); err != nil {
		t.Fatal(err)
	}
	const want = "[pod network: the Node has no flannel annotations; repair the pod network: clusterctl up spec.yaml]"
	if got := fmt.Sprint(faults["w-1"]); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestLookupErrorNamesClusterDNS(t *testing.T) {
	err := AskOutside(t.Context(), silent{hosttest.NewFake("w-1")}, netip.MustParseAddr("10.244.3.10"), time.Minute)
	if err == nil || !strings.Contains(err.Error(), " on 10.244.3.10:53: ") {
		t.Errorf("error %v", err)
	}
}

func TestOnlyARoutePastFlannelIsDiverted(t *testing.T) {
	to := netip.MustParseAddr("10.244.1.0")
	for route, want := range map[string]bool{
		"10.244.1.0 dev tailscale0 table 52 src 100.64.0.2 uid 0":      true,
		"10.244.1.0 via 10.244.1.0 dev flannel.1 src 10.244.0.0 uid 0": false,
		"": false,
	} {
		if err := diverted(to, route); (err != nil) != want {
			t.Errorf("%q: %v", route, err)
		}
	}
}
