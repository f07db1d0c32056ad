package spec_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"clusterctl/provision/spec"

	"github.com/google/go-cmp/cmp"
)

// local is a spec with more below spec: on line 9 and on.
func local(more string) string {
	return `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  provider: {local: {}}
  controlPlane: {replicas: 1}
  workers: [{name: default, replicas: 1}]
` + more
}

// ssh is a spec with one host per line below hosts:, from line 9 on, each a flow mapping.
func ssh(hosts ...string) string {
	text := `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: dev}
spec:
  kubernetes: {version: v1.37.4}
  provider: {ssh: {}}
  controlPlane:
    hosts:
`
	for _, h := range hosts {
		text += "    - {" + h + "}\n"
	}
	return text
}

// problemsOf parses text and gives the error's lines without the file's name.
func problemsOf(t *testing.T, text string) []string {
	t.Helper()
	_, err := spec.Parse("f", []byte(text))
	if err == nil {
		return nil
	}
	e, ok := errors.AsType[*spec.Error](err)
	if !ok {
		t.Fatalf("error is a %T: %v", err, err)
	}
	var out []string
	for _, p := range e.Problems {
		out = append(out, fmt.Sprintf("%d: %s", p.Line, p))
	}
	return out
}

// check parses each text and compares the problems; none wanted means the text must be accepted.
func check(t *testing.T, tests map[string]struct {
	text string
	want []string
}) {
	t.Helper()
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(tt.want, problemsOf(t, tt.text)); diff != "" {
				t.Errorf("problems (-want +got):\n%s", diff)
			}
		})
	}
}

type cases = map[string]struct {
	text string
	want []string
}

// Case 1.
func TestVersionIsReadAsLiteralText(t *testing.T) {
	with := func(v string) string { return strings.Replace(local(""), "v1.37.4", v, 1) }
	check(t, cases{
		"two parts":        {with("1.30"), []string{"5: spec.kubernetes.version: must be x.y.z, got 1.30"}},
		"another number":   {with("1.3"), []string{"5: spec.kubernetes.version: must be x.y.z, got 1.3"}},
		"hexadecimal":      {with("0x10"), []string{"5: spec.kubernetes.version: must be x.y.z, got 0x10"}},
		"a date":           {with("2024-01-02"), []string{"5: spec.kubernetes.version: must be x.y.z, got 2024-01-02"}},
		"yes":              {with("yes"), []string{"5: spec.kubernetes.version: must be x.y.z, got yes"}},
		"an exponent":      {with("1e3"), []string{"5: spec.kubernetes.version: must be x.y.z, got 1e3"}},
		"leading zero":     {with("1.030.1"), []string{"5: spec.kubernetes.version: must be x.y.z, got 1.030.1"}},
		"build metadata":   {with("1.30.4+k3s1"), []string{"5: spec.kubernetes.version: must be x.y.z, got 1.30.4+k3s1"}},
		"null":             {with("null"), []string{"5: spec.kubernetes.version: is required"}},
		"empty":            {with(`""`), []string{"5: spec.kubernetes.version: is required"}},
		"pre-release":      {with("v1.38.0-rc.1"), nil},
		"quoted, complete": {with(`"1.30.4"`), nil},
	})
	for _, v := range []string{"1.30.4", `"1.30.4"`, "v1.30.4"} {
		c, err := spec.Parse("f", []byte(with(v)))
		if err != nil {
			t.Fatal(err)
		}
		if got := c.Spec.Kubernetes.Version; got != "v1.30.4" {
			t.Errorf("%s: version %q", v, got)
		}
	}
}

// Case 2.
func TestUnknownFieldsAreRefusedWithSuggestion(t *testing.T) {
	check(t, cases{
		"misspelled": {local("  network: {serviceCIRD: 10.90.0.0/16}\n"),
			[]string{"9: spec.network.serviceCIRD: unknown field; did you mean serviceCIDR?"}},
		"wrong case": {local("  network: {podCidr: 10.90.0.0/16}\n"),
			[]string{"9: spec.network.podCidr: unknown field; did you mean podCIDR?"}},
		"one level too deep": {ssh("name: a, address: 192.0.2.1, serviceCIDR: 10.90.0.0/16"),
			[]string{"9: spec.controlPlane.hosts[0].serviceCIDR: unknown field; did you mean serviceCIDR under spec.network?"}},
		"one level too high": {local("etcd: {}\n"), []string{"9: etcd: unknown field; did you mean etcd under spec?"}},
		"misspelled and misplaced": {local("  podCIRD: 10.90.0.0/16\n"),
			[]string{"9: spec.podCIRD: unknown field; did you mean podCIDR under spec.network?"}},
		"nothing near": {local("  network: {zzzzzzzz: 1}\n"),
			[]string{"9: spec.network.zzzzzzzz: unknown field; valid fields: podCIDR, serviceCIDR, nodeMask, nodeMaskIPv6, cni, chart, ports, daemonSet, rollout, networkPolicies, kubeProxy, exposeKubeProxyMetrics, clusterDomain, upstreamDNS, mtu, vxlanPort, tunnelPeers"}},
		"second document": {local("---\nkind: Cluster\n"),
			[]string{"10: a spec file must contain only one YAML document; put each cluster in its own file"}},
		"separator at the end": {local("---\n"), nil},
		"newer format": {strings.Replace(local(""), "v1alpha1", "v1beta2", 1),
			[]string{`1: apiVersion: must be "clusterctl/v1alpha1", got "clusterctl/v1beta2"; write clusterctl/v1alpha1, or use a release that supports the file's apiVersion`}},
		"field of a newer format": {strings.Replace(local("  mesh: {}\n"), "v1alpha1", "v1beta2", 1),
			[]string{`1: apiVersion: must be "clusterctl/v1alpha1", got "clusterctl/v1beta2"; write clusterctl/v1alpha1, or use a release that supports the file's apiVersion`,
				"9: spec.mesh: unknown field in clusterctl/v1alpha1, the only apiVersion that this release supports"}},
		"all at once, by line": {"kind: Cluster\nmetadata: {name: d_v, nam: x}\nspec:\n  kubernetes: {version: 1.30}\n  controlPlane: {replicas: 2}\n", []string{
			"1: apiVersion: is required; write apiVersion: clusterctl/v1alpha1",
			`2: metadata.name: must be a DNS label (letters, digits and hyphens), got "d_v"; write d-v`,
			"2: metadata.nam: unknown field; did you mean name?",
			"4: spec.provider: is required",
			"4: spec.kubernetes.version: must be x.y.z, got 1.30",
			"5: spec.controlPlane.replicas: must be 1, 3 or 5, got 2",
		}},
	})
}

// Case 3.
func TestAddressRanges(t *testing.T) {
	const apart = "; choose ranges that do not overlap"
	const ula = "  network: {podCIDR: '2001:db8:1::/64', serviceCIDR: '2001:db8:1::/112'}\n"
	nine := func() (hosts []string) {
		for i := range 5 {
			hosts = append(hosts, fmt.Sprintf("name: cp-%d, address: 192.0.2.%d", i, 10+i))
		}
		return hosts
	}()
	workers := "  workers:\n  - {name: w, hosts: [{name: a, address: 192.0.2.1}, {name: b, address: 192.0.2.2}, {name: c, address: 192.0.2.3}, {name: d, address: 192.0.2.4}]}\n"
	check(t, cases{
		"pod range is the default service range": {local("  network: {podCIDR: 10.96.0.0/16}\n"),
			[]string{"9: spec.network.podCIDR: 10.96.0.0/16 overlaps spec.network.serviceCIDR (10.96.0.0/16 by default)" + apart}},
		"pod range contains the default service range": {local("  network: {podCIDR: 10.0.0.0/10, nodeMask: 24}\n"), nil},
		"service range in pod range": {local("  network: {podCIDR: 10.0.0.0/12, serviceCIDR: 10.1.0.0/16}\n"),
			[]string{"9: spec.network.serviceCIDR: 10.1.0.0/16 overlaps spec.network.podCIDR on line 9 (10.0.0.0/12)" + apart}},
		"pod range in service range": {local("  network: {podCIDR: 10.1.0.0/16, serviceCIDR: 10.0.0.0/12}\n"),
			[]string{"9: spec.network.serviceCIDR: 10.0.0.0/12 overlaps spec.network.podCIDR on line 9 (10.1.0.0/16)" + apart}},
		"IPv6 service range in pod range": {ssh("name: a, address: '2001:db8:2::1'") + ula,
			[]string{"10: spec.network.serviceCIDR: 2001:db8:1::/112 overlaps spec.network.podCIDR on line 10 (2001:db8:1::/64)" + apart}},
		"host in the default pod range": {ssh("name: a, address: 10.244.7.9"),
			[]string{"9: spec.controlPlane.hosts[0].address: 10.244.7.9 is inside spec.network.podCIDR (10.244.0.0/16 by default); use another address, or change that range to exclude this address"}},
		"private address in the service range": {ssh("name: a, address: 192.0.2.1, privateAddress: 10.96.0.7"),
			[]string{"9: spec.controlPlane.hosts[0].privateAddress: 10.96.0.7 is inside spec.network.serviceCIDR (10.96.0.0/16 by default); use another address, or change that range to exclude this address"}},
		"endpoint among local hosts": {strings.Replace(strings.Replace(local(""), "replicas: 1}\n", "replicas: 1, endpoint: 10.90.0.250}\n", 1), "local: {}", "local: {subnet: 10.90.0.0/24}", 1), nil},
		"endpoint in the pod range": {strings.Replace(local(""), "replicas: 1}", "replicas: 1, endpoint: 10.244.0.1}", 1),
			[]string{"7: spec.controlPlane.endpoint: 10.244.0.1 is inside spec.network.podCIDR (10.244.0.0/16 by default); use another address, or change that range to exclude this address"}},
		"bastion in the pod range": {strings.Replace(ssh("name: a, address: 192.0.2.1"), "ssh: {}", "ssh: {bastion: {address: 10.244.0.1}}", 1),
			[]string{"6: spec.provider.ssh.bastion.address: 10.244.0.1 is inside spec.network.podCIDR (10.244.0.0/16 by default); use another address, or change that range to exclude this address"}},
		"subnet of local hosts in the pod range": {strings.Replace(local(""), "local: {}", "local: {subnet: 10.244.3.0/24}", 1),
			[]string{"6: spec.provider.local.subnet: 10.244.3.0/24 overlaps spec.network.podCIDR (10.244.0.0/16 by default)" + apart}},
		"host bits": {local("  network: {serviceCIDR: 10.0.3.0/16}\n"),
			[]string{"9: spec.network.serviceCIDR: 10.0.3.0/16 has host bits set; write 10.0.0.0/16"}},
		"more hosts than node blocks": {ssh(nine...) + workers + "  network: {podCIDR: 172.16.0.0/21, nodeMask: 24}\n",
			[]string{"16: spec.network.podCIDR: 172.16.0.0/21 with nodeMask 24 has room for only 8 nodes, but the spec has 9 nodes; use a larger podCIDR, or increase nodeMask"}},
		"service range too large": {local("  network: {serviceCIDR: 172.16.0.0/11}\n"),
			[]string{"9: spec.network.serviceCIDR: 172.0.0.0/11 is larger than kube-apiserver allows: the prefix must be /12 or longer",
				"9: spec.network.serviceCIDR: 172.16.0.0/11 has host bits set; write 172.0.0.0/11"}},
		"largest service range": {local("  network: {serviceCIDR: 172.16.0.0/12}\n"), nil},
		"service range without DNS address": {local("  network: {serviceCIDR: 172.16.0.0/29}\n"),
			[]string{"9: spec.network.serviceCIDR: 172.16.0.0/29 is too small: cluster DNS uses the 10th address, so the prefix must be /28 or shorter"}},
		"IPv6 service range too large": {ssh("name: a, address: '2001:db8:2::1'") + "  network: {podCIDR: '2001:db8:1::/56', serviceCIDR: '2001:db8:3::/107'}\n",
			[]string{"10: spec.network.serviceCIDR: 2001:db8:3::/107 is larger than kube-apiserver allows: the prefix must be /108 or longer"}},
		"IPv6": {ssh("name: a, address: '2001:db8:2::1'") + "  network: {podCIDR: '2001:db8:1::/56', serviceCIDR: '2001:db8:3::/108'}\n", nil},
		"two families in two fields": {ssh("name: a, address: 192.0.2.1") + "  network: {podCIDR: 10.1.0.0/16, serviceCIDR: '2001:db8::/112'}\n",
			[]string{"10: spec.network.serviceCIDR: 2001:db8::/112 is not in the same IP family as spec.network.podCIDR on line 10 (10.1.0.0/16); use only IPv4 or only IPv6 for pods, services and hosts"}},
		"not a range": {local("  network: {podCIDR: 10.1.0.0}\n"),
			[]string{`9: spec.network.podCIDR: must be a CIDR such as 10.244.0.0/16, got "10.1.0.0"; add a prefix length, such as 10.1.0.0/16`}},
		"zone": {local("  network: {podCIDR: 'fe80::%eth0/64'}\n"),
			[]string{`9: spec.network.podCIDR: must be a CIDR such as 10.244.0.0/16, got "fe80::%eth0/64"`}},
		"node mask larger than the pod range": {local("  network: {nodeMask: 15}\n"),
			[]string{"9: spec.network.nodeMask: each node's /15 range would be larger than the whole podCIDR 10.244.0.0/16"}},
		"node mask far from the pod range": {local("  network: {podCIDR: 10.0.0.0/10, nodeMask: 27}\n"),
			[]string{"9: spec.network.nodeMask: /27 splits podCIDR 10.0.0.0/10 into too many node ranges; kube-controller-manager allows at most 65536; set nodeMask to 26 or a shorter prefix length"}},
		"subnet too small": {strings.Replace(local(""), "local: {}", "local: {subnet: 10.90.0.0/30}", 1),
			[]string{"6: spec.provider.local.subnet: 10.90.0.0/30 is too small: it has 4 addresses, but 5 are needed (2 hosts and 3 reserved addresses); use a larger subnet, such as a /29"}},
	})
}

// Case 4.
func TestEndpointSpellings(t *testing.T) {
	for text, want := range map[string]string{
		"2001:db8::100":          "[2001:db8::100]:6443",
		"'[2001:db8::100]:6443'": "[2001:db8::100]:6443",
		"'[2001:db8::100]:443'":  "[2001:db8::100]:443",
		"'[2001:db8::100]'":      "[2001:db8::100]:6443",
		"2001:db8::6443":         "[2001:db8::6443]:6443",
		"2001:DB8:0::10":         "[2001:db8::10]:6443",
		"192.0.2.100":            "192.0.2.100:6443",
		"192.0.2.100:443":        "192.0.2.100:443",
		"K8s.example.com":        "k8s.example.com:6443",
		"k8s.example.com:443":    "k8s.example.com:443",
	} {
		c, err := spec.Parse("f", []byte(ssh("name: a, address: 192.0.2.1")+"    endpoint: "+text+"\n"))
		if err != nil {
			t.Errorf("%s: %v", text, err)
			continue
		}
		if got := c.Spec.ControlPlane.Endpoint; got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
	const hint = "; write a host name or IP address, and add :PORT if the port is not 6443"
	with := func(e string) string { return ssh("name: a, address: 192.0.2.1") + "    endpoint: " + e + "\n" }
	check(t, cases{
		"a URL":        {with("https://k8s.example.com"), []string{"10: spec.controlPlane.endpoint: must be host or host:port without a scheme, got https://k8s.example.com" + hint}},
		"a zone":       {with("fe80::1%eth0"), []string{"10: spec.controlPlane.endpoint: the IPv6 zone %eth0 is not valid on other hosts; write the address without it" + hint}},
		"port 0":       {with("k8s.example.com:0"), []string{`10: spec.controlPlane.endpoint: port must be between 1 and 65535, got "0"` + hint}},
		"bad IPv4":     {with("192.0.2.300"), []string{`10: spec.controlPlane.endpoint: must be a host name or an IP address, got "192.0.2.300"` + hint}},
		"IPv4 bracket": {with("'[192.0.2.3]:6443'"), []string{"10: spec.controlPlane.endpoint: brackets must contain an IPv6 address, got [192.0.2.3]:6443" + hint}},
	})
}

// Case 5.
func TestWhichHostsAreTheSameHost(t *testing.T) {
	const cp1, cp3 = "name: cp-1, address: 192.0.2.1", "name: cp-3, address: 192.0.2.3"
	check(t, cases{
		"same private address": {ssh("name: a, address: 192.0.2.1, privateAddress: 198.51.100.1", "name: b, address: 192.0.2.2, privateAddress: 198.51.100.1", cp3),
			[]string{"10: spec.controlPlane.hosts[1].privateAddress: the cluster address 198.51.100.1 is already used by spec.controlPlane.hosts[0].privateAddress on line 9"}},
		"private addresses empty": {ssh("name: a, address: 192.0.2.1, privateAddress: ''", "name: b, address: 192.0.2.2, privateAddress: ''", cp3), nil},
		"same SSH address, other port": {ssh("name: a, address: 203.0.113.1, port: 2201, privateAddress: 192.0.2.1",
			"name: b, address: 203.0.113.1, port: 2202, privateAddress: 192.0.2.2", cp3), nil},
		"same SSH address, other bastion": {ssh("name: a, address: 10.0.0.1, privateAddress: 192.0.2.1, bastion: {address: 203.0.113.1}",
			"name: b, address: 10.0.0.1, privateAddress: 192.0.2.2, bastion: {address: 203.0.113.2}", cp3), nil},
		"same SSH address and port": {ssh("name: a, address: 203.0.113.1, privateAddress: 192.0.2.1", "name: b, address: 203.0.113.1, privateAddress: 192.0.2.2", cp3),
			[]string{"10: spec.controlPlane.hosts[1].address: the SSH address 203.0.113.1:22 is already used by spec.controlPlane.hosts[0].address on line 9"}},
		"same IPv6 address by value": {ssh("name: a, address: '2001:db8::10'", "name: b, address: '2001:DB8:0::10'", "name: c, address: '2001:db8::12'") +
			"  network: {podCIDR: '2001:db8:1::/56', serviceCIDR: '2001:db8:3::/108'}\n",
			[]string{"10: spec.controlPlane.hosts[1].address: the SSH address [2001:db8::10]:22 is already used by spec.controlPlane.hosts[0].address on line 9",
				"10: spec.controlPlane.hosts[1].address: the cluster address 2001:db8::10 is already used by spec.controlPlane.hosts[0].address on line 9"}},
		"same name, control plane and worker": {ssh(cp1) + "  workers: [{name: w, hosts: [{name: cp-1, address: 192.0.2.7}]}]\n",
			[]string{"10: spec.workers[0].hosts[0].name: the host name cp-1 is already used by spec.controlPlane.hosts[0].name on line 9"}},
		"same name but for case": {ssh("name: Node-A, address: 192.0.2.1", "name: node-a, address: 192.0.2.2", cp3),
			[]string{"10: spec.controlPlane.hosts[1].name: the host name node-a is already used by spec.controlPlane.hosts[0].name on line 9"}},
		"underscore": {ssh("name: node_a, address: 192.0.2.1"),
			[]string{`9: spec.controlPlane.hosts[0].name: must be a DNS name (letters, digits, hyphens and dots), got "node_a"; write node-a`}},
		"pool twice": {local("")[:0] + strings.Replace(local(""), "replicas: 1}]", "replicas: 1}, {name: Default, replicas: 1}]", 1),
			[]string{"8: spec.workers[1].name: the pool name default is already used by spec.workers[0].name on line 8"}},
		"local host name too long": {strings.Replace(local(""), "name: dev", "name: "+strings.Repeat("c", 53), 1),
			[]string{"8: spec.workers[0].name: would make host names too long: " + strings.Repeat("c", 53) + "-default-99 has 64 characters (maximum 63); shorten the name of the cluster or pool"}},
		"longest local host name": {strings.Replace(local(""), "name: dev", "name: "+strings.Repeat("c", 52), 1), nil},
		"cluster name of a cloud that would fail later": {strings.Replace(local(""), "name: dev", "name: Prod_EU-with-a-very-long-descriptive-name-for-the-payments-team", 1),
			[]string{`3: metadata.name: must be a DNS label (letters, digits and hyphens), got "prod_eu-with-a-very-long-descriptive-name-for-the-payments-team"; write prod-eu-with-a-very-long-descriptive-name-for-the-payments-team`,
				"3: metadata.name: would make host names too long: prod_eu-with-a-very-long-descriptive-name-for-the-payments-team-cp-99 has 69 characters (maximum 63); shorten the name of the cluster or pool",
				"8: spec.workers[0].name: would make host names too long: prod_eu-with-a-very-long-descriptive-name-for-the-payments-team-default-99 has 74 characters (maximum 63); shorten the name of the cluster or pool"}},
		"pool named like control planes": {strings.Replace(local(""), "name: default", "name: cp", 1),
			[]string{"8: spec.workers[0].name: the name \"cp\" is reserved for control-plane hosts; choose another name"}},
		"port in the address": {ssh("name: a, address: '192.0.2.1:2201'"),
			[]string{`9: spec.controlPlane.hosts[0].address: must be a host name or an IP address, got "192.0.2.1:2201"; set this field to 192.0.2.1 and set port: 2201`}},
		"zone": {ssh("name: a, address: 'fe80::1%eth0'"),
			[]string{"9: spec.controlPlane.hosts[0].address: the IPv6 zone %eth0 is not valid on other hosts; write the address without it"}},
		"loopback": {ssh("name: a, address: 127.0.0.1"),
			[]string{"9: spec.controlPlane.hosts[0].address: 127.0.0.1 is not reachable from other hosts; to use another address for cluster traffic, set this host's privateAddress field"}},
		"DNS name":              {ssh("name: a, address: a.example.com"), nil},
		"name in ~/.ssh/config": {ssh("name: a, address: prod_web_1, bastion: {address: _gate}"), nil},
		"no name, and an underscore": {ssh("name: a, address: 'a_b/c'"),
			[]string{`9: spec.controlPlane.hosts[0].address: must be a host name or an IP address, got "a_b/c"`}},
	})
	c, err := spec.Parse("f", []byte(ssh("name: Node-A, address: 192.0.2.1")))
	if err != nil {
		t.Fatal(err)
	}
	if got := c.Spec.ControlPlane.Hosts[0].Name; got != "node-a" {
		t.Errorf("name %q, want node-a", got)
	}
}

// Case 6.
func TestArguments(t *testing.T) {
	with := func(component, args string) string {
		return strings.Replace(local(""), "v1.37.4", "v1.37.4, "+component+": {"+args+"}", 1)
	}
	check(t, cases{
		"hostile values": {with("kubeletArgs", `eviction-hard: "memory.available<1Gi,nodefs.available<5%", node-labels: note=a_b`), nil},
		"owned": {with("apiServerArgs", "secure-port: 6444"),
			[]string{"5: spec.kubernetes.apiServerArgs[secure-port]: this kube-apiserver flag is managed by clusterctl: other components and the health checks depend on its value"}},
		"owned by a field": {with("controllerManagerArgs", "cluster-cidr: 10.0.0.0/8"),
			[]string{"5: spec.kubernetes.controllerManagerArgs[cluster-cidr]: this kube-controller-manager flag is managed by clusterctl; set spec.network.podCIDR"}},
		"impossible": {with("apiServerArgs", "oidc-issuer-url: https://login.example.com"),
			[]string{"5: spec.kubernetes.apiServerArgs[oidc-issuer-url]: this kube-apiserver flag conflicts with the authentication configuration that clusterctl writes; set spec.authentication.jwt"}},
		"owned by pattern": {with("apiServerArgs", "requestheader-allowed-names: x"),
			[]string{"5: spec.kubernetes.apiServerArgs[requestheader-allowed-names]: this kube-apiserver flag is managed by clusterctl: certificates and keys are issued and rotated according to spec.pki"}},
		"owned, with dashes": {with("kubeletArgs", "--node-ip: 192.0.2.1"),
			[]string{"5: spec.kubernetes.kubeletArgs[--node-ip]: a flag name must not start with a dash; write node-ip",
				"5: spec.kubernetes.kubeletArgs[--node-ip]: this kubelet flag is managed by clusterctl: the value is derived from the host's name and address"}},
		"owned, with underscore": {with("schedulerArgs", "leader_elect: false"),
			[]string{"5: spec.kubernetes.schedulerArgs[leader_elect]: a flag name must use hyphens instead of underscores; write leader-elect",
				"5: spec.kubernetes.schedulerArgs[leader_elect]: this kube-scheduler flag is managed by clusterctl: only one instance of the component may be active at a time"}},
		"ignored by kube-proxy": {with("kubeProxyArgs", "strict-arp: 'true', v: '2', ipvs-strict-arp: 'true'"),
			[]string{"5: spec.kubernetes.kubeProxyArgs[strict-arp]: kube-proxy uses a configuration file and ignores this argument"}},
		"no name": {with("kubeProxyArgs", "'a b': 1"),
			[]string{`5: spec.kubernetes.kubeProxyArgs[a b]: must be a valid kube-proxy flag name, got "a b"`}},
		"name and value in one": {with("apiServerArgs", "'v=4': ''"),
			[]string{"5: spec.kubernetes.apiServerArgs[v=4]: a flag name must not contain =; write the flag as NAME: VALUE"}},
		"label of Kubernetes": {with("kubeletArgs", "node-labels: 'a=b,node-role.kubernetes.io/x='"),
			[]string{"5: spec.kubernetes.kubeletArgs[node-labels]: the label node-role.kubernetes.io/x uses a prefix reserved by Kubernetes; move the label to the labels field of the pool or host"}},
		"NodeRestriction lost": {with("apiServerArgs", "enable-admission-plugins: AlwaysPullImages"),
			[]string{"5: spec.kubernetes.apiServerArgs[enable-admission-plugins]: must include NodeRestriction, which prevents nodes from modifying each other; write NodeRestriction,AlwaysPullImages"}},
		"NodeRestriction off": {with("apiServerArgs", "disable-admission-plugins: NodeRestriction"),
			[]string{"5: spec.kubernetes.apiServerArgs[disable-admission-plugins]: NodeRestriction must stay enabled: it prevents nodes from modifying each other"}},
		"upgrade policy": {local("  upgradePolicy: {maxUnavailable: 0%, drainTimeout: soon}\n"),
			[]string{`9: spec.upgradePolicy.maxUnavailable: must be a positive number or percentage, such as 2 or 10%, got "0%"`,
				`9: spec.upgradePolicy.drainTimeout: must be a duration from 1s to 24h, got "soon"`}},
		"etcd": {local("  etcd: {args: {data-dir: /x, snapshot-count: 5000}, quota: 8, backupEvery: 5s}\n"),
			[]string{"9: spec.etcd.args[data-dir]: this etcd flag is managed by clusterctl: the path is fixed, but you can mount another disk there after you have copied the data to it",
				"9: spec.etcd.quota: 8 (8 bytes) is below the minimum of 256Mi; use a size such as 8Gi",
				`9: spec.etcd.backupEvery: must be "never" or a duration from 1m to 24h (units: h, m, s), got "5s"`}},
		"certificates": {local("  pki: {certificateValidityPeriod: 1y, successors: 21}\n"),
			[]string{`9: spec.pki.certificateValidityPeriod: must be a duration from 2m to 87600h (10 years), got "1y"`,
				"9: spec.pki.successors: must be at most 20, got 21"}},
		"line break": {with("apiServerArgs", `v: "4\n--anonymous-auth=true"`),
			[]string{"5: spec.kubernetes.apiServerArgs[v]: must not contain line breaks or other control characters; write it on one line"}},
	})

	c, err := spec.Parse("f", []byte(with("apiServerArgs", "goaway-chance: 0.10, event-ttl: '$HOME 1h', profiling: yes, v: 0x1F")))
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"goaway-chance": "0.10", "event-ttl": "$HOME 1h", "profiling": "yes", "v": "0x1F"}
	if diff := cmp.Diff(want, c.Spec.Kubernetes.APIServerArgs); diff != "" {
		t.Error(diff)
	}
}

// Case 40.
func TestUpstreamDNSMustNotLoop(t *testing.T) {
	check(t, cases{
		"loopback": {local("  network: {upstreamDNS: [127.0.0.53]}\n"),
			[]string{"9: spec.network.upstreamDNS[0]: 127.0.0.53 is a loopback address, so CoreDNS would forward queries to itself; list the upstream servers of the host's local resolver instead"}},
		"IPv6 loopback": {local("  network: {upstreamDNS: ['[::1]:53']}\n"),
			[]string{"9: spec.network.upstreamDNS[0]: ::1 is a loopback address, so CoreDNS would forward queries to itself; list the upstream servers of the host's local resolver instead"}},
		"cluster DNS": {local("  network: {upstreamDNS: [192.0.2.53, 10.96.0.10]}\n"),
			[]string{"9: spec.network.upstreamDNS[1]: 10.96.0.10 is the address of cluster DNS itself: queries would loop"}},
		"name": {local("  network: {upstreamDNS: [dns.example.com]}\n"),
			[]string{`9: spec.network.upstreamDNS[0]: must be an IP address, with or without port, got "dns.example.com"`}},
		"with ports": {local("  network: {upstreamDNS: ['192.0.2.53:5353', '2001:db8::53', '[2001:db8::53]:5353']}\n"), nil},
		"domain": {local("  network: {clusterDomain: .cluster.local}\n"),
			[]string{`9: spec.network.clusterDomain: must be a DNS name such as cluster.local, got ".cluster.local"; write cluster.local`}},
	})
}

func TestProviderDecidesHowHostsAreGiven(t *testing.T) {
	check(t, cases{
		"none": {strings.Replace(local(""), "local: {}", "", 1),
			[]string{"6: spec.provider: requires exactly one of local, ssh, aws, gcp or vsphere; for example, write local: {}"}},
		"null": {strings.Replace(local(""), "local: {}", "local: ", 1),
			[]string{"6: spec.provider: \"local\" has no value; write local: {} to use that provider with its defaults"}},
		"two": {strings.Replace(local(""), "local: {}", "local: {}, ssh: {}", 1),
			[]string{"6: spec.provider: has local and ssh, but only one provider is allowed; remove all but one"}},
		"hosts with local": {strings.Replace(local(""), "replicas: 1}\n", "hosts: [{name: a, address: 192.0.2.1}]}\n", 1),
			[]string{"7: spec.controlPlane.hosts: is supported only with the ssh provider; set replicas instead"}},
		"no replicas with local": {strings.Replace(local(""), "replicas: 1}\n", "}\n", 1),
			[]string{"7: spec.controlPlane.replicas: is required with this provider; set it to 1, 3 or 5"}},
		"replicas with ssh": {ssh("name: a, address: 192.0.2.1") + "    replicas: 1\n",
			[]string{"10: spec.controlPlane.replicas: is not supported with the ssh provider; list the machines under \"hosts\" instead"}},
		"two control planes":   {ssh("name: a, address: 192.0.2.1", "name: b, address: 192.0.2.2"), nil},
		"pool without workers": {strings.Replace(local(""), "replicas: 1}]", "replicas: 0}]", 1), nil},
		"negative": {strings.Replace(local(""), "replicas: 1}]", "replicas: -1}]", 1),
			[]string{"8: spec.workers[0].replicas: must be at least 0, got -1"}},
	})
}

func TestEnumerationsLabelsAndTaints(t *testing.T) {
	pool := func(more string) string {
		return strings.Replace(local(""), "replicas: 1}]", "replicas: 1, "+more+"}]", 1)
	}
	check(t, cases{
		"cni":        {local("  network: {cni: flanel}\n"), []string{`9: spec.network.cni: must be "flannel", "cilium", "calico" or "none", got "flanel"; did you mean flannel?`}},
		"kube-proxy": {local("  network: {kubeProxy: iptable}\n"), []string{`9: spec.network.kubeProxy: must be "nftables", "iptables", "ipvs" or "none", got "iptable"; did you mean iptables?`}},
		"swap":       {local("  host: {swap: keep}\n"), []string{`9: spec.host.swap: must be "disable" or "allow", got "keep"`}},
		"algorithm":  {local("  pki: {algorithm: ed25519}\n"), []string{`9: spec.pki.algorithm: must be "ecdsa" or "rsa", got "ed25519"`}},
		"effect": {pool("taints: [{key: a, effect: noschedule}]"),
			[]string{`8: spec.workers[0].taints[0].effect: must be "NoSchedule", "PreferNoSchedule" or "NoExecute", got "noschedule"; did you mean NoSchedule?`}},
		"taint twice": {pool("taints: [{key: a, effect: NoSchedule}, {key: a, value: x, effect: NoSchedule}]"),
			[]string{"8: spec.workers[0].taints[1]: the taint a:NoSchedule is already used by spec.workers[0].taints[0] on line 8"}},
		"label read as text": {pool("labels: {example.com/gpu: true, n: 010}"), nil},
		"label value":        {pool("labels: {a: 'b c'}"), []string{"8: spec.workers[0].labels[a]: label value: a valid label must be an empty string or consist of alphanumeric characters, '-', '_' or '.', and must start and end with an alphanumeric character (e.g. 'MyValue',  or 'my_value',  or '12345', regex used for validation is '(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?')"}},
		"SAN":                {strings.Replace(local(""), "replicas: 1}\n", "replicas: 1, certSANs: [k8s.example.com, 192.0.2.9, '2001:db8::1', '*.example.com', a_b]}\n", 1), []string{`7: spec.controlPlane.certSANs[4]: must be a host name or an IP address, got "a_b"`}},
	})
}

// TestNamesOfPreflightChecks: a misspelled one would leave the check in force without a word.
func TestNamesOfPreflightChecks(t *testing.T) {
	for _, c := range spec.PreflightChecks() {
		if got := problemsOf(t, local("  host: {ignorePreflight: ["+c.Name+"]}\n")); (got != nil) != (c.Name == spec.OwnerCheck) {
			t.Errorf("%s: %q", c.Name, got)
		}
	}
	got := problemsOf(t, local("  host: {ignorePreflight: [swap, certificate, everything]}\n"))
	want := []string{
		`9: spec.host.ignorePreflight[1]: unknown preflight check "certificate"; did you mean certificates?`,
		`9: spec.host.ignorePreflight[2]: unknown preflight check "everything"; use one of: access, addons, address, `,
	}
	if len(got) != 2 || got[0] != want[0] || !strings.HasPrefix(got[1], want[1]) {
		t.Errorf("problems %q, want %q", got, want)
	}
}

func TestWhereKeysAndBackupsMayBe(t *testing.T) {
	check(t, cases{
		"one way to the key": {local("  pki: {authorities: {etcd: {certPath: ca.crt, signCommand: [sign]}}}\n"), nil},
		"no way": {local("  pki: {authorities: {etcd: {certPath: ca.crt}}}\n"),
			[]string{"9: spec.pki.authorities.etcd: has no private key; set keyPath or signCommand"}},
		"two ways": {local("  pki: {authorities: {frontProxy: {certPath: ca.crt, keyPath: ca.key, signCommand: [sign]}}}\n"),
			[]string{"9: spec.pki.authorities.frontProxy: has both keyPath and signCommand; remove one of them"}},
		"beside the state": {local("  state: {s3: {bucket: own}}\n  etcd: {backupBucket: {bucket: own}}\n"), nil},
		"within the state": {local("  state: {s3: {bucket: own, prefix: a}}\n  etcd: {backupBucket: {bucket: own, prefix: a/b}}\n"), nil},
	})
}

func TestWhoMayLogInAndWithWhat(t *testing.T) {
	issuer := func(more string) string {
		return local("  authentication: {jwt: [{issuer: {url: 'https://login.example', audiences: [k8s]" + more + "}]}\n")
	}
	check(t, cases{
		"a claim": {issuer("}, claimMappings: {username: {claim: sub, prefix: 'corp:'}}"), nil},
		"nothing that names the user": {issuer("}, claimMappings: {username: {prefix: x}}"), []string{
			"9: spec.authentication.jwt[0].claimMappings.username: must set either \"claim\" or \"expression\"",
			"9: spec.authentication.jwt[0].claimMappings.username.prefix: is valid only when \"claim\" is set"}},
		"two places for the authority": {issuer(", certificateAuthority: x, certificateAuthorityPath: y}, claimMappings: {username: {claim: sub}}"), []string{
			"9: spec.authentication.jwt[0].issuer.certificateAuthorityPath: cannot be used with certificateAuthority; remove one of them"}},
		"tokens for anybody": {local("  authentication: {jwt: [{issuer: {url: 'https://login.example', audiences: []}, claimMappings: {username: {claim: sub}}}]}\n"), []string{
			"9: spec.authentication.jwt[0].issuer.audiences: must not be empty, or tokens issued for any other application would be accepted; add the client ID registered with the issuer"}},
		"the cluster's own issuer": {local("  authentication: {jwt: [{issuer: {url: 'https://kubernetes.default.svc.cluster.local', audiences: [k8s]}, claimMappings: {username: {claim: sub}}}]}\n"), []string{
			"9: spec.authentication.jwt[0].issuer.url: https://kubernetes.default.svc.cluster.local is already the cluster's service account issuer"}},
		"the same place twice": {issuer(", discoveryURL: 'https://login.example'}, claimMappings: {username: {claim: sub}}"), []string{
			"9: spec.authentication.jwt[0].issuer.discoveryURL: must differ from the issuer's url; remove it to use the default discovery URL"}},
		"an attribute without a domain": {issuer("}, claimMappings: {username: {claim: sub}, extra: [{key: Team, valueExpression: claims.team}]}"), []string{
			`9: spec.authentication.jwt[0].claimMappings.extra[0].key: must be in the form DOMAIN/PATH, all in lower case, got "Team"; write corp.example/team`}},
		"a role without a name": {local("  access: [{role: 'a/b', groups: [x]}]\n"), []string{
			`9: spec.access[0].role: "a/b" is not a valid ClusterRole name; list the roles: kubectl get clusterroles`}},
		"a webhook that takes RBAC's place": {local("  authorization: {webhooks: [{name: rbac, configPath: w.yaml}]}\n"), []string{
			"9: spec.authorization.webhooks[0].name: is reserved for a built-in authorizer; choose another name"}},
		"a role for nobody": {local("  access: [{role: edit}]\n"), []string{
			"9: spec.access[0]: the role has no subjects; add users or groups"}},
		"a role for everybody": {local("  access: [{role: view, groups: ['system:unauthenticated']}]\n"), []string{
			"9: spec.access[0].groups[0]: would grant the role to unauthenticated clients; use a group of authenticated users"}},
		"a webhook that is waited for too long": {local("  authorization: {webhooks: [{name: w, configPath: w.yaml, timeout: 5m}]}\n"), []string{
			`9: spec.authorization.webhooks[0].timeout: must be a duration from 1s to 30s, got "5m"`}},
		"a registry with a path": {local("  registries: [{name: docker.io/library, servers: [{url: 'https://mirror.example'}]}]\n"), []string{
			`9: spec.registries[0].name: must be a host, with or without port, got "docker.io/library"; write docker.io`}},
		"a password": {local("  registries: [{name: docker.io, servers: [{url: 'https://mirror.example', credentials: {username: robot, passwordVariable: pass-word}}]}]\n"), []string{
			"9: spec.registries[0].servers[0].credentials.passwordVariable: is not a valid environment variable name; specify the variable's name, not the password"}},
		"a password in a URL": {local("  registries: [{name: docker.io, servers: [{url: 'https://robot:geheim@mirror.example'}]}]\n"), []string{
			"9: spec.registries[0].servers[0].url: must not contain credentials; remove the part before the @"}},
		"no password": {local("  registries: [{name: docker.io, servers: [{url: 'https://mirror.example', credentials: {username: robot}}]}]\n"), []string{
			"9: spec.registries[0].servers[0].credentials: requires exactly one password source; set passwordVariable or passwordPath"}},
		"one server twice": {local("  registries: [{name: docker.io, servers: [{url: 'https://mirror.example'}, {url: 'https://mirror.example/'}]}]\n"), []string{
			"9: spec.registries[0].servers[1].url: the server https://mirror.example is already used by spec.registries[0].servers[0].url on line 9"}},
		"another shim with runc's option": {local("  runtimeClasses: [{name: gvisor, type: io.containerd.runsc.v1, binaryPath: /usr/bin/x}]\n"), []string{
			"9: spec.runtimeClasses[0].binaryPath: works only with the default runtime type, io.containerd.runc.v2; remove either binaryPath or \"type: io.containerd.runsc.v1\""}},
		"bundles that nobody vouches for": {local("  bundle: {registry: 'oci://registry.example/bundles:v1'}\n"), []string{
			"9: spec.bundle: requires exactly one of keyPath and digest; set keyPath to the public key that verifies the bundle, or set digest to the value that \"bundle push\" prints",
			`9: spec.bundle.registry: must be oci://registry/name, got "oci://registry.example/bundles:v1"; use a value such as oci://registry.example.com/bundles, without a tag (the tag is always the Kubernetes version)`}},
		"runc again": {local("  runtimeClasses: [{name: runc}]\n"), []string{
			"9: spec.runtimeClasses[0].name: the name \"runc\" is reserved for the default runtime; choose another name"}},
	})
}
