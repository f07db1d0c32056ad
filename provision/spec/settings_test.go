package spec_test

import (
	"strings"
	"testing"

	"filippo.io/age"

	"clusterctl/provision/spec"
)

// expectProblem requires exactly one problem that contains want, or none if want is empty.
func expectProblem(t *testing.T, text, want string) {
	t.Helper()
	got := problemsOf(t, text)
	if want == "" && len(got) > 0 || want != "" && (len(got) != 1 || !strings.Contains(got[0], want)) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func withKubernetes(fields, more string) string {
	return strings.Replace(local(more), "v1.37.4", "v1.37.4, "+fields, 1)
}

func TestSettingsOfTheKubelet(t *testing.T) {
	for config, want := range map[string]string{
		"maxPods: 253, evictionHard: {memory.available: 1Gi}, podPidsLimit: null": "",
		"maxPod: 1":                 "spec.kubernetes.kubeletConfig.maxPod: unknown field",
		"MaxPods: 1":                "MaxPods: unknown field",
		"memorySwap: {behavior: x}": `unknown field "memorySwap.behavior"`,
		"maxPods: many":             "maxPods: contains a value of the wrong type: expected int32, found string",
		"maxPods: 254":              "has addresses for only 253 pods; lower this value, or create the cluster with a larger pod CIDR per node (a lower spec.network.nodeMask)",
		"clusterDNS: [10.0.0.1]":    "clusterDNS: clusterctl manages this field: other components",
		"authentication: {anonymous: {enabled: true}}":                 "every request is already authenticated",
		"failSwapOn: false":                                            "set spec.host.swap",
		"evictionHard: {memory.free: 1Gi}":                             "evictionHard[memory.free]: must be one of",
		"evictionHard: {memory.available: 120%}":                       "must be a quantity or a percentage",
		"evictionSoft: {memory.available: 1Gi}":                        "evictionSoftGracePeriod[memory.available]",
		"systemReserved: {hugepages-2Mi: 4Mi}":                         "systemReserved[hugepages-2Mi]: must be one of cpu, memory, ephemeral-storage, pid",
		"kubeReserved: {hugepages-1Gi: 1Gi}":                           "kubeReserved[hugepages-1Gi]: must be one of",
		"kubeReserved: {memory: 1GB}":                                  "kubeReserved[memory]: must be a quantity",
		"shutdownGracePeriod: 5s, shutdownGracePeriodCriticalPods: 9s": "requires shutdownGracePeriod to be set to the same or a longer duration",
	} {
		expectProblem(t, withKubernetes("kubeletConfig: {"+config+"}", ""), want)
	}
	expectProblem(t, withKubernetes("kubeletConfig: {maxPods: 500}", "  network: {cni: none}\n"), "")
	expectProblem(t, strings.Replace(withKubernetes("kubeletArgs: {max-pods: 9}", ""), "name: default", "name: default, kubeletConfig: {maxPods: 20}", 1),
		"spec.workers[0].kubeletConfig.maxPods: is overridden by spec.kubernetes.kubeletArgs[max-pods]")
}

func TestSettingsReplaceManagedFlags(t *testing.T) {
	expectProblem(t, withKubernetes("kubeletArgs: {config-dir: x}", ""), "; set spec.kubernetes.kubeletConfig")
	expectProblem(t, withKubernetes("apiServerArgs: {audit-policy-file: x}", ""), "; set spec.kubernetes.auditPolicyPath")
	expectProblem(t, withKubernetes("schedulerArgs: {bind-address: x}", ""), "; delete the line to serve metrics only on the loopback address; to serve them to other hosts, set spec.controlPlane.exposeMetrics")
	expectProblem(t, withKubernetes("kubeletArgs: {read-only-port: '0'}", ""), "every request is already authenticated and authorized, so delete the line")
	for component, field := range map[string]string{
		spec.APIServer: "apiServerArgs", spec.ControllerManager: "controllerManagerArgs", spec.Scheduler: "schedulerArgs",
		spec.Kubelet: "kubeletArgs", spec.KubeProxy: "kubeProxyArgs", spec.EtcdMember: "args",
	} {
		for _, arg := range spec.OwnedArgs(component) {
			args := field + ": {" + strings.ReplaceAll(arg.Name, "*", "x") + ": x}"
			text := withKubernetes(args, "")
			if component == spec.EtcdMember {
				text = local("  etcd: {" + args + "}\n")
			}
			if got := problemsOf(t, text); len(got) != 1 || strings.HasSuffix(got[0], "managed by clusterctl") {
				t.Errorf("%s has neither a replacement nor a reason: %q", args, got)
			}
		}
	}
}

func TestSettingsOfPods(t *testing.T) {
	expectProblem(t, local("  network: {mtu: 1400, cni: none}\n"), "is not valid with cni: none; configure the MTU in your CNI")
	expectProblem(t, local("  network: {vxlanPort: 8473, cni: none}\n"), "is not valid with cni: none; configure the port in your CNI")
	expectProblem(t, local("  network: {mtu: 100}\n"), "spec.network.mtu")
	expectProblem(t, withKubernetes("podSecurityExemptions: {namespaces: [A_b]}", ""), "podSecurityExemptions.namespaces[0]")
}

func TestSettingsOfTheVirtualIP(t *testing.T) {
	for ip, want := range map[string]string{
		"192.0.2.9": "", "192.0.2.9/24": "must be a unicast IPv4", "127.0.0.1": "must be a unicast IPv4", "2001:db8::1": "must be a unicast IPv4",
		"192.0.2.1": "in use by spec.controlPlane.hosts[0].address", "10.96.0.5": "in use by spec.network.serviceCIDR",
	} {
		expectProblem(t, ssh("name: a, address: 192.0.2.1")+"    virtualIP: "+ip+"\n", want)
	}
	for ip, want := range map[string]string{"10.89.7.2": "", "10.89.7.1": "in use by", "10.89.7.255": "broadcast address", "10.89.8.2": "is outside"} {
		expectProblem(t, strings.NewReplacer("local: {}", "local: {subnet: 10.89.7.0/24}", "{replicas: 1}", "{replicas: 1, virtualIP: "+ip+"}").Replace(local("")), want)
	}
	for _, cloud := range []string{"aws", "gcp"} {
		expectProblem(t, editOf(t, cloud, "\n  controlPlane:\n", "\n  controlPlane:\n    virtualIP: 10.0.0.9\n"), "; remove this field to use the provider's load balancer")
	}
}

func TestSettingsOfBackupUploads(t *testing.T) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	const bucket = "backupBucket: {bucket: abc}, "
	for etcd, want := range map[string]string{
		bucket + "backupUpload: {instanceRole: true}":                     "",
		bucket + "backupUpload: {accessKeyID: a, secretAccessKeyPath: b}": "",
		bucket + "backupUpload: {accessKeyID: a}":                         "requires either",
		bucket + "backupUpload: {instanceRole: true}, backupEvery: never": "requires automatic backups",
		"backupUpload: {instanceRole: true}":                              "requires spec.etcd.backupBucket",
	} {
		expectProblem(t, local("  etcd: {"+etcd+"}\n  state: {ageRecipients: ["+key.Recipient().String()+"]}\n"), want)
	}
	expectProblem(t, local("  etcd: {"+bucket+"backupUpload: {instanceRole: true}}\n"), "requires spec.state.ageRecipients")
}

func TestNoProxyEntries(t *testing.T) {
	for _, entry := range []string{"*", "Corp.example", ".corp.example", "*.corp.example", "registry:5000", "192.0.2.9:5000", "10.0.0.0/8", "2001:db8::9", "[2001:db8::9]:443"} {
		expectProblem(t, local("  host: {noProxy: ['"+entry+"']}\n"), "")
	}
	for _, entry := range []string{"a,b", "a b", "https://corp.example", "corp.example/path", "10.*", "10.0.0.300", "10.0.0", "10.0.0.0/33", "registry:port", ":443"} {
		expectProblem(t, local("  host: {noProxy: ['"+entry+"']}\n"), "spec.host.noProxy[0]: must be one host name, IP address or CIDR")
	}
}
