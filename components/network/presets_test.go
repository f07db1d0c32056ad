package network

import (
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/provision/spec"
)

const (
	localProvider = "local"
	awsProvider   = "aws"
)

func presetValues(t *testing.T, provider, network string) (Values, error) {
	t.Helper()
	c, err := spec.Parse("spec.yaml", []byte(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  provider: {local: {}}
  controlPlane: {replicas: 1}
  network: {`+network+`}
`))
	if err != nil {
		t.Fatal(err)
	}
	if provider == awsProvider {
		c.Spec.Provider = spec.Provider{AWS: &spec.AWS{}}
	}
	charts := c.Spec.Network.Charts()
	return PresetValues(c, charts[len(charts)-1].Values)
}

func TestPresetValuesFollowTheSpec(t *testing.T) {
	const dual = `podCIDR: "10.244.0.0/16,fd00:10:244::/56", serviceCIDR: "10.96.0.0/16,fd00:10:96::/112"`
	for network, want := range map[string]map[string]string{
		"cni: cilium": {"kubeProxyReplacement": "false", "cni.chainingMode": "portmap", "ipam.mode": "kubernetes", "operator.replicas": "1",
			"hubble.tls.auto.method": "cronJob", "k8sServiceHost": "127.0.0.1", "k8sServicePort": "7443", "routingMode": "tunnel", "tunnelPort": "8472", "ipv6.enabled": "false"},
		"cni: cilium, kubeProxy: none, mtu: 1400, vxlanPort: 8473": {"kubeProxyReplacement": "true", "cni.chainingMode": "null", "MTU": "1450", "tunnelPort": "8473"},
		"cni: cilium, " + dual: {"ipv4.enabled": "true", "ipv6.enabled": "true", "ipam.operator.clusterPoolIPv6PodCIDRList": `["fd00:10:244::/56"]`},
		`cni: cilium, chart: {values: {operator: {replicas: 3}, routingMode: native, kubeProxyReplacement: "false"}}`: {
			"operator.replicas": "3", "operator.rollOutPods": "true", "routingMode": "native"},
		"cni: calico, podCIDR: 10.50.0.0/16": {calicoNetwork + "ipPools": `[{"cidr":"10.50.0.0/16","encapsulation":"VXLAN","natOutgoing":"Enabled"}]`,
			calicoNetwork + "bgp": "Disabled", calicoNetwork + "linuxDataplane": "Nftables", "installation.controlPlaneReplicas": "1",
			calicoNetwork + "nodeAddressAutodetectionV4": `{"kubernetes":"NodeInternalIP"}`, "defaultFelixConfiguration.enabled": "null"},
		"cni: calico, kubeProxy: ipvs, vxlanPort: 4790": {calicoNetwork + "linuxDataplane": "Iptables", "defaultFelixConfiguration": `{"enabled":true,"vxlanPort":4790}`},
		"cni: calico, chart: {values: {installation: {calicoNetwork: {nodeAddressAutodetectionV4: {interface: eth1}}}}}": {
			calicoNetwork + "nodeAddressAutodetectionV4": `{"interface":"eth1"}`},
	} {
		values, err := presetValues(t, localProvider, network)
		if err != nil {
			t.Fatalf("%s: %v", network, err)
		}
		for path, want := range want {
			if got, _, _ := unstructured.NestedFieldNoCopy(values, strings.Split(path, ".")...); text(got) != want {
				t.Errorf("%s: %s is %s, want %s", network, path, text(got), want)
			}
		}
	}
}

func TestPresetValuesMustNotContradictTheSpec(t *testing.T) {
	pools := func(list string) string { return "installation: {calicoNetwork: {ipPools: [" + list + "]}}" }
	for _, c := range []struct{ provider, cni, values, want string }{
		{localProvider, "cilium", "kubeProxyReplacement: true", "kubeProxyReplacement: contradicts spec.network.kubeProxy, which requires false"},
		{localProvider, "cilium", "ipam: {mode: eni}", "ipam.mode: contradicts spec.network.podCIDR, which requires kubernetes or cluster-pool"},
		{localProvider, "cilium", "tunnelPort: 9000", "tunnelPort: contradicts spec.network.vxlanPort, which requires 8472"},
		{awsProvider, "cilium", "routingMode: native", "routingMode: contradicts spec.provider.aws, which requires tunnel"},
		{localProvider, "calico", pools("{cidr: 192.168.0.0/16}"), calicoNetwork + "ipPools[0].cidr: must be within spec.network.podCIDR 10.244.0.0/16"},
		{localProvider, "calico", pools("oops"), calicoNetwork + "ipPools[0].cidr: must be within spec.network.podCIDR 10.244.0.0/16"},
		{localProvider, "calico", pools(""), calicoNetwork + "ipPools: has no pool for 10.244.0.0/16 of spec.network.podCIDR"},
		{awsProvider, "calico", pools("{cidr: 10.244.0.0/17, encapsulation: IPIP}"), calicoNetwork + "ipPools[0].encapsulation: contradicts spec.provider.aws, which requires VXLAN"},
	} {
		_, err := presetValues(t, c.provider, "cni: "+c.cni+", chart: {values: {"+c.values+"}}")
		if want := "spec.network.chart.values." + c.want + "; remove the value from the chart's values and valuesFiles, or change the spec"; err == nil || err.Error() != want {
			t.Errorf("got error %v, want %s", err, want)
		}
	}
}

func TestCNIPortsBetweenNodes(t *testing.T) {
	for want, n := range map[string]spec.Network{
		"udp/8472 tcp/4240 tcp/4244": {CNI: "cilium"},
		"udp/4789 tcp/5473":          {CNI: "calico", Ports: []string{"tcp/5473"}},
		"udp/4790 tcp/5473 tcp/179":  {CNI: "calico", VXLANPort: 4790, Ports: []string{"tcp/179"}},
		"udp/6081":                   {CNI: "none", Ports: []string{"udp/6081"}},
		"":                           {CNI: "none", DaemonSet: "kube-system/cilium"},
	} {
		var got []string
		for _, p := range NodePeerPorts(n, spec.Addons{}) {
			got = append(got, p.String())
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%+v: got ports %v, want %s", n, got, want)
		}
	}
}
