package kubeadm

import (
	"bytes"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/adoption"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/spec"
	"clusterctl/provision/static"
)

func encryptionFile(resources, providers string) change {
	key := func(fill string, size int) string {
		return base64.StdEncoding.EncodeToString([]byte(strings.Repeat(fill, size)))
	}
	providers = strings.NewReplacer("KEY_A", key("a", 32), "KEY_B", key("b", 32), "SHORT", key("c", 16)).Replace(providers)
	return withFile(apiServer, "encryption-provider-config", fmt.Sprintf("resources: [{resources: [%s], providers: [%s]}]", resources, providers))
}

const criSection = "[plugins.\"io.containerd.grpc.v1.cri\""

func TestImportOfStockClusterIsShort(t *testing.T) {
	r := translate(t)
	if len(ownFindings(r))+len(r.Files) > 0 {
		t.Errorf("findings %v, files %v", ownFindings(r), r.Files)
	}
	var lines []string
	for line := range strings.Lines(string(r.Text)) {
		if line, _, _ = strings.Cut(line, "#"); strings.TrimSpace(line) != "" {
			lines = append(lines, strings.TrimSpace(line))
		}
	}
	want := `apiVersion: clusterctl/v1alpha1|kind: Cluster|metadata:|name: prod|spec:|kubernetes:|version: v1.36.8|apiServerArgs:|` +
		`disable-admission-plugins: DenyServiceExternalIPs,EventRateLimit|service-account-extend-token-expiration: "true"|kubeletConfig:|` +
		`kubeReserved: {cpu: "0", memory: "0"}|podPidsLimit: -1|seccompDefault: false|serializeImagePulls: true|shutdownGracePeriod: 0s|` +
		`systemReserved: {cpu: "0", memory: "0"}|podSecurity: privileged|defaultServiceAccounts: unchanged|encryption: none|provider:|ssh: {}|controlPlane:|hosts:|` +
		`- name: cp1|address: 192.0.2.11|- name: cp2|address: 192.0.2.12|- name: cp3|address: 192.0.2.13|endpoint: api.example.test:6443|workers:|- name: default|hosts:|` +
		`- name: w1|address: 192.0.2.14|- name: w2|address: 192.0.2.15|network:|podCIDR: 10.244.0.0/16|serviceCIDR: 10.96.0.0/12|cni: none|daemonSet: net/agent|` +
		`kubeProxy: iptables|addons:|metrics: none|dns:|server: none|authentication:|anonymous: all`
	if got := strings.Join(lines, "|"); got != want {
		t.Errorf("the spec is:\n%s", r.Text)
	}
	if days := time.Until(r.Import.Record.Expires).Hours() / 24; len(r.Import.Keys.Authorities) != 3 || r.Import.EtcdClusterID != "8a58b66bb833e435" || days < 360 || days > 367 {
		t.Errorf("%d CAs, etcd cluster %q, rollback for %.0f days", len(r.Import.Keys.Authorities), r.Import.EtcdClusterID, days)
	}
}

func TestImportCarriesSettings(t *testing.T) {
	const webhook = "{current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: 'https://hook.test', certificate-authority: ca.crt}}]}"
	for name, tc := range map[string]struct {
		change  change
		want    map[string]string // fields below spec
		file    [2]string         // a file's name, and a part of its content
		changes string            // a part of the warnings; empty if there are none
	}{
		"an extra flag": {change: withFlags(apiServer, "event-ttl=2h"), want: map[string]string{"kubernetes.apiServerArgs.event-ttl": "2h"}},
		"booleans": {change: all(withFlags(apiServer, "anonymous-auth=True", "allow-privileged=1", "profiling=F", "v=1"), withFlags(etcd, "client-cert-auth=t")),
			want: map[string]string{"kubernetes.apiServerArgs.v": "1"}},
		"two paths in a flag": {change: all(withFlags(apiServer, "tls-sni-cert-key=/certs/a.crt,/certs/a.key:a.test"), manifests("cp", apiServer, func(p *corev1.Pod) { mount(p, "/etc/tls", "/certs") })),
			want: map[string]string{"kubernetes.apiServerArgs.tls-sni-cert-key": "/etc/tls/a.crt,/etc/tls/a.key:a.test"}},
		"a linked directory": {change: onHosts("", func(m *Machine) {
			for name, text := range m.Files {
				m.Files[name] = bytes.ReplaceAll(text, []byte("kubernetes/pki"), []byte("kubernetes/ssl"))
			}
			m.Files["inode /etc/kubernetes/pki"], m.Files["inode /etc/kubernetes/ssl"] = []byte("1:2"), []byte("1:2")
		})},
		"a node-local name server": {change: all(withKubelet("", "{clusterDNS: [169.254.25.10]}"), func(c *Cluster) { c.DNSAddress = "10.96.0.3" }),
			want: map[string]string{"addons.dns.address": "10.96.0.3", "addons.dns.nameServers": "169.254.25.10"}},
		"a spelled-out default": {change: withFlags(apiServer, "bind-address=0.0.0.0", "service-node-port-range=30000-32767"),
			want: map[string]string{"kubernetes.apiServerArgs.service-node-port-range": ""}},
		"exposed metrics": {change: all(withFlags(scheduler, "bind-address=0.0.0.0"), withFlags(etcd, "listen-metrics-urls=http://0.0.0.0:2381", "quota-backend-bytes=4294967296")),
			want: map[string]string{"controlPlane.exposeMetrics": "true", "etcd.quota": "4Gi"}, changes: "kube-controller-manager: --bind-address (from 127.0.0.1 to 0.0.0.0)"},
		"OIDC with the default prefix": {change: withFlags(apiServer, "oidc-issuer-url=https://login.test", "oidc-client-id=k8s", "oidc-username-claim=name", "oidc-groups-claim=groups"),
			want: map[string]string{"authentication.jwt": `{"claimMappings":{"groups":{"claim":"groups"},"uid":{},"username":{"claim":"name","prefix":"https://login.test#"}},"issuer":{"audiences":["k8s"],"url":"https://login.test"}}`}},
		"OIDC with e-mail addresses": {change: withFlags(apiServer, "oidc-issuer-url=https://login.test", "oidc-client-id=k8s", "oidc-username-claim=email"),
			want: map[string]string{"authentication.jwt": `{"claimMappings":{"groups":{},"uid":{},"username":{"claim":"email"}},"issuer":{"audiences":["k8s"],"url":"https://login.test"}}`}},
		"anonymous health checks only": {change: withFile(apiServer, "authentication-config", "anonymous: {enabled: true, conditions: [{path: /readyz}, {path: /livez}]}"),
			want: map[string]string{"authentication.anonymous": "health"}},
		"a token issuer": {change: withFlags(apiServer, "service-account-issuer=https://id.test,https://old.test"),
			want: map[string]string{"kubernetes.serviceAccountIssuer.url": "https://id.test", "kubernetes.serviceAccountIssuer.accepted": "https://old.test"}, changes: "--service-account-issuer"},
		"aescbc":          {change: encryptionFile("secrets", "{aescbc: {keys: [{name: key1, secret: KEY_A}]}}, {identity: {}}"), want: map[string]string{"kubernetes.encryption": "aescbc"}},
		"read-only keys":  {change: encryptionFile("secrets", "{identity: {}}, {secretbox: {keys: [{name: key1, secret: KEY_A}]}}"), want: map[string]string{"kubernetes.encryption": "none"}},
		"KMS":             {change: encryptionFile("secrets", "{kms: {apiVersion: v2, name: vault, endpoint: 'unix:///mnt/encryption-provider-config/s'}}"), want: map[string]string{"kubernetes.kms.socketPath": "/srv/encryption-provider-config/s"}},
		"Pod Security":    {change: withFile(apiServer, "admission-control-config-file", "plugins: [{name: PodSecurity, configuration: {defaults: {enforce: baseline}, exemptions: {namespaces: [ops]}}}]"), want: map[string]string{"kubernetes.podSecurity": "baseline", "kubernetes.podSecurityExemptions.namespaces": "ops"}, changes: "exempt the namespace kube-system"},
		"an audit policy": {change: withFile(apiServer, "audit-policy-file", "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata}]"), file: [2]string{"audit-policy.yaml", "Metadata"}},
		"a webhook's CA file": {change: all(withFile(apiServer, "audit-webhook-config-file", webhook), hostFile("cp", "/srv/audit-webhook-config-file/ca.crt", "PEM")),
			file: [2]string{"audit-webhook.kubeconfig", "certificate-authority-data: UEVN"}},
		"a scheduler profile": {change: withFile(scheduler, "config", "{apiVersion: kubescheduler.config.k8s.io/v1, kind: KubeSchedulerConfiguration, clientConnection: {kubeconfig: /etc/kubernetes/scheduler.conf}, parallelism: 4}"),
			file: [2]string{"scheduler.yaml", "parallelism: 4"}},
		"external etcd": {change: all(onHosts("cp", func(m *Machine) { delete(m.Files, adoption.Manifest(etcd)) }), withFlags(apiServer, "etcd-servers=https://e1.test:2379"),
			hostFile("cp", pkiDir+"apiserver-etcd-client.crt", "certificate"), onHosts("cp", func(m *Machine) { m.Files[pkiDir+"apiserver-etcd-client.key"] = []byte("key of " + m.Node.Name) })),
			want: map[string]string{"etcd.external.prefix": "/registry", "etcd.external.endpoints": "https://e1.test:2379"}, file: [2]string{"etcd-client.key", "key of cp1"}},
		"a certificate name": {change: onHosts("cp2", func(m *Machine) {
			m.Files[pkiDir+"apiserver.crt"], _ = keyPair(x509.Certificate{DNSNames: []string{"k8s.corp.test"}})
		}),
			want: map[string]string{"controlPlane.certSANs": "k8s.corp.test"}},
		"IPVS": {change: func(c *Cluster) { c.ProxyConfig = "{mode: ipvs, ipvs: {strictARP: true}, featureGates: {A: false}}" },
			want: map[string]string{"network.kubeProxy": "ipvs", "kubernetes.kubeProxyArgs.ipvs-strict-arp": "true", "kubernetes.kubeProxyArgs.feature-gates": "A=false"}, changes: "clusterCIDR"},
		"no kube-proxy": {change: func(c *Cluster) { c.DaemonSets = c.DaemonSets[1:] }, want: map[string]string{"network.kubeProxy": "none"}, changes: "makeIPTablesUtilChains"},
		"a partial reservation": {change: withKubelet("", "{systemReserved: {memory: 512Mi}, failSwapOn: false}"),
			want: map[string]string{"kubernetes.kubeletConfig.systemReserved.memory": "512Mi", "kubernetes.kubeletConfig.systemReserved.cpu": "0", "host.swap": "allow"}},
		"untainted control planes": {change: onHosts("cp", func(m *Machine) { m.Node.Spec.Taints = nil }), want: map[string]string{"controlPlane.schedulable": "true"}},
		"a static pod":             {change: hostFile("cp", adoption.ManifestDir+"/kube-vip.yaml", "kind: Pod"), file: [2]string{"control-plane/kube-vip.yaml", "kind: Pod"}},
		"a registry mirror": {change: appended("", "containerd", criSection+".registry.mirrors.\"docker.io\"]\nendpoint = [\"https://mirror.test\"]\n"),
			want: map[string]string{"registries": `{"name":"docker.io","servers":[{"url":"https://mirror.test"}]}`}},
		"a GPU runtime": {change: appended("w", "containerd", criSection+".containerd.runtimes.nvidia]\nruntime_type = \"io.containerd.runc.v2\"\n"),
			file: [2]string{"default/containerd.toml", "[plugins.\"io.containerd.cri.v1.runtime\".containerd.runtimes.nvidia.options]\nSystemdCgroup = true"}},
		"Debian's CNI directory": {change: all(appended("", "containerd", criSection+".cni]\nbin_dir = \"/usr/lib/cni\"\n"), appended("", "containerd-defaults", criSection+".cni]\nbin_dir = \"/usr/lib/cni\"\n")),
			file: [2]string{"default/containerd.toml", `bin_dirs = ["/usr/lib/cni", "/opt/cni/bin"]`}},
	} {
		t.Run(name, func(t *testing.T) {
			r := translate(t, tc.change)
			if found := ownFindings(r); (len(found) > 0) != (tc.changes != "") || !strings.Contains(fmt.Sprint(found), tc.changes) || finding.Verdict(found) != nil {
				t.Fatal(found)
			}
			got := flatten(r.spec.Spec)
			for field, want := range tc.want {
				if got[field] != want {
					t.Errorf("spec.%s is %q, want %q", field, got[field], want)
				}
			}
			if content := string(r.Files["files/"+tc.file[0]]); tc.file[0] != "" && (!strings.Contains(content, tc.file[1]) || !strings.Contains(string(r.Text), "files/"+tc.file[0])) {
				t.Errorf("%s has %q, and the spec is:\n%s", tc.file[0], content, r.Text)
			}
		})
	}
}

func TestImportGroupsWorkersIntoPools(t *testing.T) {
	r := translate(t, withKubelet("w2", "{maxPods: 50}"), onHosts("w2", func(m *Machine) {
		m.Node.Spec.Taints = []corev1.Taint{{Key: "gpu", Effect: corev1.TaintEffectNoSchedule}, {Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}}
		m.Node.Labels = map[string]string{"team": "on", "feature.node.kubernetes.io/cpu": "avx", WorkerRole: ""}
		m.Node.ManagedFields = []metav1.ManagedFieldsEntry{{Manager: "kubectl-label", FieldsV1: metav1.NewFieldsV1(`{"f:team":{}}`)}}
	}))
	pools := r.spec.Spec.Workers
	if len(pools) != 2 || len(pools[0].KubeletConfig) > 0 {
		t.Fatalf("the spec is:\n%s", r.Text)
	}
	if got := fmt.Sprint(pools[1].Hosts[0].Name, pools[1].Labels, pools[1].Taints, pools[1].KubeletConfig, r.Import.Record.WorkerRole); got != "w2map[team:on] [{gpu  NoSchedule}] map[maxPods:50] [w2]" {
		t.Errorf("the second pool is %s", got)
	}
}

func TestImportKeepsEveryEncryptionKey(t *testing.T) {
	r := translate(t, encryptionFile("secrets", "{secretbox: {keys: [{name: new, secret: KEY_B}]}}, {aescbc: {keys: [{name: old, secret: KEY_A}]}}"))
	keys := r.Import.Keys.Encryption
	if len(keys) != 2 || keys[0].Name != "new" || keys[0].Key.Reveal()[0] != 'b' || keys[1].Name != "old" || strings.Contains(string(r.Text), "YmJi") || len(r.Files) > 0 {
		t.Errorf("keys %v, files %d, spec:\n%s", keys, len(r.Files), r.Text)
	}
}

type findingCase struct {
	change  change
	message string
	remedy  string
}

func requireFinding(t *testing.T, found []finding.Finding, severity finding.Severity, tc findingCase) {
	t.Helper()
	if !slices.ContainsFunc(found, func(f finding.Finding) bool {
		return f.Severity == severity && strings.Contains(f.Message, tc.message) && strings.Contains(f.Remedy.String(), tc.remedy)
	}) {
		t.Errorf("no %s %q with the remedy %q in %v", severity, tc.message, tc.remedy, found)
	}
	if severity == finding.SeverityWarning && finding.Verdict(found) != nil {
		t.Errorf("%q is blocked: %v", tc.message, found)
	}
}

func TestImportReportsBlockers(t *testing.T) {
	const reencrypt = "re-encrypt so that only Secrets are encrypted, with KMS v2 or with 32-byte secretbox or aescbc keys; see docs/guides/kubeadm.md"
	otherCA, _ := newCA()
	for _, tc := range []findingCase{
		{func(c *Cluster) { c.APIError, c.Machines = errors.New("refused"), c.Machines[:1] }, "only one host was read", "repair the cluster first, and delete the Nodes of machines that no longer exist"},
		{onHosts("w1", func(m *Machine) { m.Node.Status.Conditions = nil }), "the node is not Ready", ""},
		{onHosts("cp2", func(m *Machine) { m.APIError = errors.New("etcd failed") }), "the API server is not ready", ""},
		{onHosts("w1", func(m *Machine) { m.Err, m.Files = errors.New("no route"), nil }), "cannot read the host: no route", "give this node an address and SSH settings in the spec that allow a root login or sudo"},
		{onHosts("w1", func(m *Machine) { m.Node.Status.NodeInfo.OperatingSystem = "windows" }), "only Linux", "remove the Windows nodes from the cluster"},
		{hostFile("w1", "hostname", "other"), "is node other", "correct the host's address in the spec"},
		{appended("w1", "present", "/opt/clusterctl"), "files of clusterctl", "if the host is not part of another cluster, delete the directories \"/opt/clusterctl\" and \"/var/lib/clusterctl\""},
		{withVersion("v1.32.4"), "v1.32.4 is not supported", "first upgrade with kubeadm to 1.33, then 1.34, and import the cluster again"},
		{withVersion("v1.99.0"), "v1.99.0 is not supported", "use a newer release of clusterctl"},
		{withVersion("latest"), "cannot determine the Kubernetes version", "use an API server image whose tag is its version"},
		{onHosts("w2", func(m *Machine) { m.Node.Status.NodeInfo.KubeletVersion = "v1.35.1" }), "kubelet is v1.35.1", "finish the kubeadm upgrade, so that all components have one version"},
		{manifests("cp", etcd, func(p *corev1.Pod) { p.Spec.Containers[0].Image = "etcd:3.5.21-0" }), "etcd is v3.5.21", "run etcd 3.6, which kubeadm installs with this Kubernetes version: kubeadm upgrade apply v1.36.8"},
		{appended("w1", "kubelet", "--container-runtime-endpoint=unix:///var/run/crio/crio.sock"), "is CRI-O", "migrate the node to containerd first"},
		{hostFile("w1", "/var/lib/kubelet/instance-config.yaml", "containerRuntimeEndpoint: unix:///var/run/cri-dockerd.sock"), "is cri-dockerd", ""},
		{func(c *Cluster) {
			c.Components = []corev1.Pod{{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "kube-scheduler-cp1", Labels: map[string]string{"component": scheduler}}}}
		}, "pod kube-system/kube-scheduler-cp1 is not ready", "repair the component first; its log names any flag that it does not accept"},
		{withKubelet("w1", "{clusterDNS: [169.254.20.10]}"), "name servers 169.254.20.10", "configure the same name servers for all kubelets"},
		{all(withKubelet("w1", "{staticPodPath: ''}"), hostFile("w1", adoption.ManifestDir+"/old.yaml", "kind: Pod")), "would start pods that do not run now", ""},
		{withFile(apiServer, "tracing-config-file", "ca: /mnt/tracing-config-file/ca.crt"), "where that is /srv/tracing-config-file/ca.crt", "mount the volume at its path on the host, and use that path in the file"},
		{withKubelet("", "{authorization: {mode: AlwaysAllow}}"), "authorization.mode: AlwaysAllow", "restore kubeadm's default for this setting, and restart the kubelet"},
		{appended("w1", "kubelet", "--v=4"), "--v differs", "move the setting from the flag into the kubelet's configuration file, which may differ between pools"},
		{withKubelet("cp2", "{maxPods: 50}"), "differ in Kubelet.maxPods", "give all control-plane hosts the same kubelet settings and containerd settings"},
		{withKubelet("", "{noSuchField: 1}"), "spec.kubernetes.kubeletConfig.noSuchField", "change this setting in the kubeadm cluster, then import it again"},
		{hostFile("w1", kubeletConfigPath, ""), "cannot read the kubelet's configuration", "regenerate the file with \"kubeadm upgrade node phase kubelet-config\""},
		{onHosts("cp", func(m *Machine) { delete(m.Files, pkiDir+"ca.key") }), "/etc/kubernetes/pki/ca.key", "copy the key to that path on the control-plane hosts"},
		{appended("cp", pkiDir+"ca.crt", string(otherCA)), "several unrelated CAs", "replace the CA with kubeadm first, and leave only the new one in the file"},
		{hostFile("cp", pkiDir+"sa.pub", "-----BEGIN -----BEGIN"), "several keys", "leave exactly one key pair in sa.key and sa.pub"},
		{hostFile("cp3", pkiDir+"sa.key", "other"), "sa.key differs", "finish the key rotation, so that all control-plane hosts have the same files"},
		{encryptionFile("secrets, configmaps", "{identity: {}}"), "resources other than Secrets", reencrypt},
		{encryptionFile("secrets", "{aesgcm: {keys: [{name: a, secret: KEY_A}]}}"), "aesgcm", reencrypt},
		{encryptionFile("secrets", "{aescbc: {keys: [{name: a, secret: SHORT}]}}"), "does not have 32 bytes", reencrypt},
		{encryptionFile("secrets", "{aescbc: {keys: [{name: a, secret: KEY_A}]}}, {secretbox: {keys: [{name: a, secret: KEY_B}]}}"), "two different keys", reencrypt},
		{withFlags(apiServer, "token-auth-file=/etc/kubernetes/pki/tokens"), "--token-auth-file", "restore kubeadm's default for the flag in /etc/kubernetes/manifests/kube-apiserver.yaml on every control-plane host"},
		{withFlags(apiServer, "audit-policy-file=/nowhere"), "cannot read /nowhere", "keep the file in a hostPath volume of the pod"},
		{withFile(apiServer, "authentication-config", "anonymous: {enabled: false}"), "anonymous requests", "change the file, or remove the flag from /etc/kubernetes/manifests/kube-apiserver.yaml until the adoption is finalized"},
		{withFlags(apiServer, "advertise-address=10.0.2.15"), "advertises 10.0.2.15", "start the kubelet with --node-ip set to the API server's address"},
		{onHosts("cp", func(m *Machine) { delete(m.Files, adoption.Manifest(etcd)) }), "not as kubeadm's static pod", "move etcd to hosts outside the cluster, or into kubeadm's static pods"},
		{hostFile("cp1", adoption.Manifest(scheduler), "{"), "not a valid pod manifest", "regenerate the manifest with \"kubeadm init phase\""},
		{manifests("cp", apiServer, func(p *corev1.Pod) { mount(p, "/srv/x", "/x") }), "mounts /srv/x at /x", "remove the volume from /etc/kubernetes/manifests/kube-apiserver.yaml, because the component will run on the host"},
		{manifests("cp", etcd, func(p *corev1.Pod) { p.Spec.InitContainers = []corev1.Container{{}} }), "pod.spec.initContainers", "restore the pod that kubeadm generates, and run any sidecar as a separate static pod"},
		{manifests("cp3", apiServer, func(p *corev1.Pod) { p.Spec.Containers[0].Args = []string{"--event-ttl", "2h"} }), "differ in kubernetes.apiServerArgs.event-ttl", "make the manifests and their files the same on all control-plane hosts"},
		{hostFile("cp1", adoption.ManifestDir+"/etcd.yaml.bak", "kind: Pod"), "looks like a backup copy", "move the file out of that directory; if it is a static pod of your own, give it the extension .yaml"},
		{onHosts("cp", func(m *Machine) { m.Files[adoption.ManifestDir+"/old.yaml"] = m.Files[adoption.Manifest(apiServer)] }), "looks like a backup copy", ""},
		{func(c *Cluster) { c.DaemonSets[0].Status.DesiredNumberScheduled = 2 }, "only some nodes", "let the DaemonSet select every node, without an affinity"},
		{func(c *Cluster) { c.ProxyConfig = "" }, "no valid config.conf", "regenerate the ConfigMap with \"kubeadm init phase addon kube-proxy\""},
		{hostFile("w1", "containerd", ""), "cannot read containerd's configuration", "run containerd as the systemd unit containerd.service"},
		{hostFile("w1", "containerd", "root = \"/data\""), "root = \"/data\"", "drain the node, stop containerd, and restore its default; to keep the images or use another disk, mount that directory at /var/lib/containerd"},
		{appended("w1", "containerd", criSection+".registry.configs.\"r.test\".auth]\npassword = \"hunter2\"\n"), "auth.password",
			"move the registry's settings into a hosts.toml below /etc/containerd/certs.d, or its credentials into image pull Secrets"},
	} {
		r := translate(t, tc.change)
		requireFinding(t, ownFindings(r), finding.SeverityError, tc)
		if text := fmt.Sprint(ownFindings(r), string(r.Text), r.Files); strings.Contains(text, "hunter2") || strings.Contains(text, "YWFh") {
			t.Errorf("%s: a secret is in %s", tc.message, text)
		}
	}
}

func TestImportListsWhatItDoesNotCarry(t *testing.T) {
	const webhook = "{clusters: [{name: c, cluster: {server: 'https://hook.test'}}]}"
	for _, tc := range []findingCase{
		{withKubelet("w1", "{address: 192.0.2.14}"), "address (from 192.0.2.14", "the kubelet will listen on all addresses; limit port 10250 with a firewall"},
		{onHosts("w1", func(m *Machine) { m.Node.Labels = map[string]string{"rack": "7", corev1.LabelHostname: "w1"} }), "lack them: rack", "unless a controller maintains them, add them to the labels of the pool or host"},
		{all(withFile(apiServer, "audit-webhook-config-file", "users: [{name: u, user: {client-certificate: /etc/kubernetes/pki/ca.crt}}]")), "which nothing renews", "replace the copy before it expires"},
		{manifests("cp", etcd, func(p *corev1.Pod) { p.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "GOGC"}} }), "GOGC", "to keep it, add a drop-in for the component's unit to spec.controlPlane.host.units"},
		{withFile(apiServer, "audit-log-path", ""), "--audit-log-path (from /srv/audit-log-path/file to /var/log/kubernetes/audit.log)", "point your log collector at the new file"},
		{withFile(apiServer, "authentication-token-webhook-config-file", webhook), "(from v1beta1 to v1)", "check that the webhook accepts that version"},
		{withFlags(apiServer, "enable-admission-plugins-"), "(from unset to NodeRestriction)", "check that no kubelet changes other nodes or sets reserved labels"},
		{withFile(apiServer, "admission-control-config-file", "plugins: [{name: PodSecurity, configuration: {defaults: {enforce-version: v1.30}}}]"), "instead of v1.30",
			"to keep the version, label the namespaces with pod-security.kubernetes.io/enforce-version"},
		{withFlags(controllerManager, "cluster-signing-duration=87600h"), "87600h", "request the lifetime in each CertificateSigningRequest"},
		{withFlags(controllerManager, "allocate-node-cidrs-"), "--allocate-node-cidrs", "check that your CNI ignores the pod CIDR of a Node; a rollback does not remove it"},
		{withFlags(controllerManager, "cluster-cidr-"), "has its default", "set spec.network.podCIDR to the address pool of your CNI"},
		{func(c *Cluster) { c.BootstrapTokens = 1 }, "bootstrap tokens (1)", "add future nodes to the spec instead"},
		{func(c *Cluster) { c.DaemonSets = c.DaemonSets[:1] }, "which DaemonSet is the CNI", "set spec.network.daemonSet, so that rollouts wait for the CNI on each node"},
		{func(c *Cluster) { c.ProxyConfig += "portRange: 1-2\n" }, "portRange (from 1-2 to unset)", ""},
		{withKubelet("", "{readOnlyPort: 10255}"), "readOnlyPort (from 10255 to unset)", "make its clients use the authenticated port 10250"},
		{appended("", "kubelet", "--cloud-provider=external"), "external cloud controller", "add the controller to spec.addons, and name it in spec.provider.ssh.cloudController.addon"},
		{hostFile("cp", adoption.ManifestDir+"/kube-vip.yaml", "path: /etc/kubernetes/super-admin.conf"), "will not be renewed",
			"after the adoption is finalized, give the pod other credentials; for kube-vip, use spec.controlPlane.virtualIP instead"},
		{hostFile("w1", "active", "docker"), "Docker uses the containerd", "check that Docker supports containerd 2, or remove Docker"},
		{appended("w1", "containerd", "[timeouts]\nx = \"1s\"\n"), "timeouts.x", "to keep it, add it to spec.host.containerdDropIns"},
		{appended("w1", "containerd", criSection+".registry.mirrors.r]\nendpoint = [\"https://m.test\"]\n"), "r (from https://m.test to unset)", "add the missing mirrors to spec.registries"},
		{withIntermediateCA, "a CA above", "reissue such certificates with the CA itself"},
	} {
		requireFinding(t, ownFindings(translate(t, tc.change)), finding.SeverityWarning, tc)
	}
}

// withIntermediateCA repeats the self-signed CA, which then has a valid issuer above it.
func withIntermediateCA(c *Cluster) {
	appended("cp", pkiDir+"ca.crt", string(c.Machines[0].Files[pkiDir+"ca.crt"]))(c)
}

func TestImportGuessesPodRanges(t *testing.T) {
	if got := podRanges([]string{"10.0.3.7", "fd00:1::5", "10.1.0.2"}, "10.96.0.0/12,fd00:9::/108"); got != "10.0.0.0/15,fd00:1::/56" {
		t.Errorf("the ranges are %s", got)
	}
}

func TestImportRecognizesOtherHosts(t *testing.T) {
	for want, change := range map[string]change{
		"Kubespray, whose layout cannot be adopted; create a new cluster and migrate the workloads to it": hostFile("cp1", "present", "/etc/kubernetes/ssl/ca.crt /etc/etcd.env"),
		"; use the cluster's existing spec and state":                                                     hostFile("cp1", "present", "/var/lib/clusterctl"),
		"; name a control-plane host of the kubeadm cluster":                                              func(c *Cluster) { c.Machines = c.Machines[3:] },
	} {
		c := stockCluster()
		change(c)
		if err := c.Machines[0].recognize(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestImportReachesOtherHostsLikeTheFirst(t *testing.T) {
	node := func(internal, external string) corev1.Node {
		return corev1.Node{Status: corev1.NodeStatus{Addresses: []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: internal}, {Type: corev1.NodeExternalIP, Address: external}}}}
	}
	for first, want := range map[string]string{"10.0.0.1": "10.0.0.2", "192.0.2.1": "192.0.2.2", "alias": "10.0.0.2"} {
		if got := SSHAddress(node("10.0.0.2", "192.0.2.2"), node("10.0.0.1", "192.0.2.1"), first); got != want {
			t.Errorf("after %s, the address is %s, want %s", first, got, want)
		}
	}
}

func TestCompareSpecWithRunningCluster(t *testing.T) {
	const match = "make the spec match the running cluster; you can change it after the adoption is finalized"
	const restore = "if that is not intended, restore the setting that \"spec import\" writes"
	r := translate(t, hostFile("cp", adoption.ManifestDir+"/vip.yaml", "kind: Pod"))
	compare := func(from, to string) []finding.Finding {
		c := must(spec.Parse("", []byte(strings.Replace(string(r.Text), from, to, 1))))
		return slices.Concat(r.Compare(c, must(static.New().Inventory(t.Context(), c)), importedTexts(r)), ownFindings(Result{Changes: must(r.Differences(nodesOf(r, c)))}))
	}
	if found := compare("name: default", "name: renamed"); len(found) > 0 {
		t.Errorf("the imported spec has findings: %v", found)
	}
	for message, edit := range map[string][2]string{
		"spec.kubernetes.version is v1.37.4":               {testVersion, "v1.37.4"},
		"spec.kubernetes.encryption is secretbox":          {"encryption: none", ""},
		"spec.network.serviceCIDR is 10.96.0.0/16":         {"10.96.0.0/12", "10.96.0.0/16"},
		"spec.network.kubeProxy is nftables":               {"kubeProxy: iptables", ""},
		"spec.addons.dns.server is coredns":                {"server: none", ""},
		"spec.controlPlane.endpoint is unset":              {"endpoint: api.example.test:6443", ""},
		"host w9, which is not a node":                     {"name: w2", "name: w9"},
		"w2 as worker at 192.0.2.99, but it is worker at ": {"192.0.2.15", "192.0.2.99"},
	} {
		requireFinding(t, compare(edit[0], edit[1]), finding.SeverityError, findingCase{message: message, remedy: match})
	}
	requireFinding(t, compare("name: vip", "name: other"), finding.SeverityError, findingCase{message: "vip (removed)"})
	requireFinding(t, compare("podSecurity: privileged", ""), finding.SeverityWarning, findingCase{message: "spec.kubernetes.podSecurity from privileged to baseline", remedy: restore})
	requireFinding(t, compare("seccompDefault: false", ""), finding.SeverityWarning, findingCase{message: "kubelet: seccompDefault (from false to true)"})
}
