package spec_test

import "testing"

func TestLoadBalancerAddresses(t *testing.T) {
	for addresses, want := range map[string]string{
		"192.0.2.10 - 192.0.2.19, 192.0.2.21, 192.0.2.240/28": "",
		"":                          "spec.addons.loadBalancer.addresses",
		"192.0.2.10-19":             "addresses[0]: must be a unicast address",
		"127.0.0.0/24":              "must be a unicast address",
		"'192.0.2.30-2001:db8::1'":  "must be a unicast address",
		"192.0.2.40-192.0.2.30":     "ends before it starts",
		"192.0.2.200/24":            "is ambiguous; write 192.0.2.200 for one address, or 192.0.2.0/24 for the whole range 192.0.2.0-192.0.2.255",
		"192.0.2.255":               "cannot use 192.0.2.255",
		"'2001:db8::/120'":          "same IP family",
		"192.0.2.0/30":              "overlaps spec.controlPlane.hosts[0].address",
		"192.0.2.2-192.0.2.9":       "overlaps spec.controlPlane.virtualIP",
		"192.0.2.20":                "overlaps spec.controlPlane.endpoint",
		"10.95.0.1-10.200.0.1":      "overlaps spec.network.serviceCIDR",
		"10.244.3.0/24":             "overlaps spec.network.podCIDR",
		"192.0.2.32/28, 192.0.2.47": "addresses[1]: 192.0.2.47 overlaps spec.addons.loadBalancer.addresses[0]",
	} {
		expectProblem(t, ssh("name: a, address: 192.0.2.1")+"    virtualIP: 192.0.2.9\n    endpoint: 192.0.2.20\n  addons: {loadBalancer: {addresses: ["+addresses+"]}}\n", want)
	}
}

func TestLoadBalancerNeedsARP(t *testing.T) {
	const addon = "  addons: {loadBalancer: {addresses: [192.0.2.9]}}\n"
	for _, cloud := range []string{"aws", "gcp"} {
		expectProblem(t, editOf(t, cloud, "    storage: cloud\n", "    loadBalancer: {addresses: [192.0.2.9]}\n"), "spec.addons.loadBalancer: requires a layer-2 network")
	}
	expectProblem(t, withKubernetes("kubeProxyArgs: {ipvs-strict-arp: 'false'}", addon+"  network: {kubeProxy: ipvs}\n"), "must be true when spec.addons.loadBalancer is set")
}
