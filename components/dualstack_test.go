package components_test

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/components/flannel"
	"clusterctl/components/kubernetes"
	"clusterctl/components/linux"
	"clusterctl/components/network"
	"clusterctl/components/resource"
	"clusterctl/pki"
	"clusterctl/provision/spec"
	"clusterctl/provision/static"
)

func TestDualStackConfiguresBothFamilies(t *testing.T) {
	v := ipv6()
	v.rest = "  network: {podCIDR: '2001:db8:244::/56,10.244.0.0/16', serviceCIDR: '2001:db8:96::/112,10.96.0.0/16'}\n  host: {firewalld: manage}\n"
	v.facts.Firewalld = true
	s, err := spec.Parse("spec.yaml", []byte(regexp.MustCompile(`'2001:db8::(\d+)'`).ReplaceAllString(v.text(), "$0, privateAddress: '2001:db8::$1,192.0.2.$1'")))
	if err != nil {
		t.Fatal(err)
	}
	inv, err := static.Plan(s)
	if err != nil {
		t.Fatal(err)
	}
	n := nodesOf(t, s, inv, v.facts)[0]
	var text strings.Builder
	for _, c := range []components.Component{linux.Component{}, flannel.Component{}, kubernetes.Kubelet{}, kubernetes.ControllerManager{}} {
		resources, err := c.Resources(n)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range resources {
			if f, ok := r.(resource.File); ok {
				fmt.Fprintf(&text, "%s\n", f.Content)
			}
		}
	}
	for _, want := range []string{
		"--node-ip=2001:db8::11,192.0.2.11", "--node-cidr-mask-size-ipv4=24", "--node-cidr-mask-size-ipv6=64", "net.ipv6.conf.all.forwarding = 1",
		"--iface=192.0.2.11", "node-public-ipv6=2001:db8::11", `"Network": "10.244.0.0/16"`, `"IPv6Network": "2001:db8:244::/56"`, `"EnableIPv4": true`,
		`<entry>2001:db8::21</entry>`, `<rule family="ipv4"><source address="192.0.2.21"/><service name="clusterctl"/>`,
		`<source address="10.244.128.0/17"/>`, `<source address="2001:db8:244:80::/57"/>`,
	} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("no file contains %s", want)
		}
	}
	if strings.Contains(text.String(), "--node-cidr-mask-size=") {
		t.Error("kube-controller-manager refuses --node-cidr-mask-size with two ranges")
	}
	for _, r := range network.Certificates(n.Spec, n.Inventory) {
		if r.Host == n.Host.Name && (r.Name == pki.APIServer || r.Name == pki.KubeletServing) && !slices.Contains(r.IPs, netip.MustParseAddr("192.0.2.11")) {
			t.Errorf("%s has the addresses %s", r.Name, r.IPs)
		}
	}
}
