package spec_test

import (
	"strings"
	"testing"

	"clusterctl/provision/spec"
)

// TestSuggestionsHelp changes a good spec so that something is suggested, does what is suggested, and has no problem.
func TestSuggestionsHelp(t *testing.T) {
	const version, cluster = "    version: v1.38.0\n", "      cluster: cluster-1\n"
	for _, c := range []struct{ provider, good, bad, suggestion, followed string }{
		{"gcp", "zones: [europe-west3-a,", "zones: [europe-west4-a,", "use a zone such as europe-west3-a", "zones: [europe-west3-a,"},
		{"gcp", "      access:\n", "      network: {hostCIDR: 10.0.0.0/24}\n      access:\n", "set network.name, or remove this field",
			"      network: {name: prod, subnetwork: hosts, hostCIDR: 10.0.0.0/24}\n      access:\n"},
		{"gcp", "      access:\n", "      network: {name: prod, subnetwork: hosts, hostCIDR: 10.0.0.0/24, cidr: 10.0.0.0/20}\n      access:\n", "remove either this field or network.name",
			"      network: {cidr: 10.0.0.0/20}\n      access:\n"},
		{"aws", "      access:\n", "      network: {edgeSubnetIDs: [subnet-1]}\n      access:\n", "set vpcID, or remove this field", "      access:\n"},
		{"vsphere", "datastore: datastore-1\n", "datastore: datastore-1\n      datastoreCluster: all\n", "specify where the disks are stored", "datastoreCluster: all\n"},
		{"vsphere", "template: debian-12\n", "template: debian-12\n      tags: {team: blue}\n", "remove this field", "template: debian-12\n"},
		{"local", "provider:\n", "kubeProxyx: 1\n  provider:\n", "did you mean kubeProxy under spec.network?", "network: {kubeProxy: iptables}\n  provider:\n"},
		{"local", "provider:\n", "network: {podCIDR: \"fd00::/48\", nodeMask: 64}\n  provider:\n", "set both fields to IPv4 ranges or both to IPv6 ranges",
			"network: {podCIDR: 10.64.0.0/16, serviceCIDR: 10.65.0.0/16}\n  provider:\n"},
		{"local", "provider:\n", "kubernetes2: {}\n  provider:\n", "did you mean kubernetes?", "provider:\n"},
		{"local", "    version:", "    apiServerArgs: {emulated-version: \"1.36\"}\n    version:", "set spec.upgradePolicy.emulate", "    version:"},
		{"local", "    version:", "    apiServerArgs: {disable-admission-plugins: PodSecurity}\n    version:", "to allow all pods instead, set spec.kubernetes.podSecurity: privileged",
			"    podSecurity: privileged\n    version:"},
		{"local", "- name: default\n", "- name: default\n      taints: [{key: team}]\n", "use one of NoSchedule, PreferNoSchedule, NoExecute",
			"- name: default\n      taints: [{key: team, effect: NoSchedule}]\n"},
		{"local", "provider:\n", "upgradePolicy: {emulate: \"no\"}\n  provider:\n", "write false", "upgradePolicy: {emulate: false}\n  provider:\n"},
		{"local", version, version + "    apiServerArgs: {admission-control-config-file: /x}\n", "set spec.kubernetes.podSecurity or spec.kubernetes.admissionConfigPath",
			version + "    podSecurity: baseline\n"},
		{"local", version, version + "    schedulerArgs: {config: /x}\n", "set spec.kubernetes.schedulerConfigPath",
			version + "    schedulerConfigPath: scheduler.yaml\n"},
		{"local", version, version + "    apiServerArgs: {encryption-provider-config: /x}\n", "set spec.kubernetes.encryption",
			version + "    encryption: aescbc\n"},
		{"local", version, version + "    apiServerArgs: {service-cluster-ip-range: 10.97.0.0/16}\n", "set spec.network.serviceCIDR",
			version + "  network: {serviceCIDR: 10.97.0.0/16}\n"},
		{"local", version, version + "    controllerManagerArgs: {node-cidr-mask-size: 25}\n", "set spec.network.nodeMask",
			version + "  network: {nodeMask: 25}\n"},
		{"local", version, version + "    kubeletArgs: {cluster-domain: k8s.example.com}\n", "set spec.network.clusterDomain",
			version + "  network: {clusterDomain: k8s.example.com}\n"},
		{"local", version, version + "    kubeletArgs: {fail-swap-on: false}\n", "set spec.host.swap",
			version + "  host: {swap: allow}\n"},
		{"local", version, version + "    kubeProxyArgs: {proxy-mode: iptables}\n", "set spec.network.kubeProxy",
			version + "  network: {kubeProxy: iptables}\n"},
		{"local", version, version + "    kubeProxyArgs: {metrics-port: 10249}\n", "set metrics-bind-address",
			version + "    kubeProxyArgs: {metrics-bind-address: \"127.0.0.1:10249\"}\n"},
		{"local", version, version + "    kubeletArgs: {pod-manifest-path: /x}\n", "list the manifests in spec.host.staticPods", version},
		{"local", version, version + "    kubeletArgs: {register-with-taints: team=blue:NoSchedule}\n", "set taints on a worker pool in spec.workers", version},
		{"local", version, version + "  etcd: {args: {quota-backend-bytes: 4294967296}}\n", "set spec.etcd.quota",
			version + "  etcd: {quota: 4Gi}\n"},
		{"vsphere", cluster, "", "specify where the VMs run", cluster},
		{"vsphere", "192.0.2.1\n", "192.0.2.65\n", "set hostCIDR to a range that does not contain the gateway", "192.0.2.1\n"},
	} {
		good := string(spec.Example(c.provider))
		if strings.Count(good, c.good) != 1 {
			t.Fatalf("the example of %s has %q %d times", c.provider, c.good, strings.Count(good, c.good))
		}
		_, err := spec.Parse("f", []byte(strings.Replace(good, c.good, c.bad, 1)))
		if err == nil || !strings.Contains(err.Error()+"\n", "; "+c.suggestion+"\n") {
			t.Errorf("%s: %v, want %q", c.bad, err, c.suggestion)
		}
		if _, err := spec.Parse("f", []byte(strings.Replace(good, c.good, c.followed, 1))); err != nil {
			t.Errorf("%s was followed with %s: %v", c.suggestion, c.followed, err)
		}
	}
}

// TestNewSpecsSayWhatTheyCannotBe: a provider that is not known, and a name that the cluster would not keep.
func TestNewSpecsSayWhatTheyCannotBe(t *testing.T) {
	if _, err := spec.New("azure", "", ""); err == nil || !strings.Contains(err.Error(), "; use ") || !strings.Contains(err.Error(), "local") {
		t.Errorf("error %v", err)
	}
	if _, err := spec.New("local", "dev #2", ""); err == nil || !strings.HasSuffix(err.Error(), "; use letters, digits and hyphens") {
		t.Errorf("error %v", err)
	}
	if _, err := spec.New("local", "dev2", ""); err != nil {
		t.Errorf("error %v", err)
	}
}
