package kubeadm

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"maps"
	"math/big"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"
	certutil "k8s.io/client-go/util/cert"
	"k8s.io/client-go/util/keyutil"
	"sigs.k8s.io/yaml"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/phases/report/finding"
)

const (
	testVersion = "v1.36.8"
	pkiDir      = "/etc/kubernetes/pki/"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// keyPair returns a self-signed certificate and its key, as PEM.
func keyPair(template x509.Certificate) (cert, key []byte) {
	private := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template.SerialNumber, template.NotBefore = big.NewInt(1), time.Now().Add(-time.Hour)
	if template.NotAfter.IsZero() {
		template.NotAfter = time.Now().AddDate(1, 0, 0)
	}
	der := must(x509.CreateCertificate(rand.Reader, &template, &template, private.Public(), private))
	return must(certutil.EncodeCertificates(must(x509.ParseCertificate(der)))), must(keyutil.MarshalPrivateKeyToPEM(private))
}

func newCA() (cert, key []byte) {
	return keyPair(x509.Certificate{IsCA: true, BasicConstraintsValid: true, NotAfter: time.Now().AddDate(9, 0, 0)})
}

// stockCluster has the flags and files of a cluster from "kubeadm init" with a podSubnet: cp1, cp2, cp3, w1 and w2.
func stockCluster() *Cluster {
	shared := map[string][]byte{}
	for _, name := range []string{"ca", "etcd/ca", "front-proxy-ca"} {
		shared[pkiDir+name+".crt"], shared[pkiDir+name+".key"] = newCA()
	}
	_, shared[pkiDir+"sa.key"] = newCA()
	admin, _ := keyPair(x509.Certificate{})
	shared[adminConf] = must(clientcmd.Write(clientcmdapi.Config{
		CurrentContext: "c", Contexts: map[string]*clientcmdapi.Context{"c": {Cluster: "c", AuthInfo: "u"}},
		Clusters: map[string]*clientcmdapi.Cluster{"c": {Server: "https://api.example.test:6443"}}, AuthInfos: map[string]*clientcmdapi.AuthInfo{"u": {ClientCertificateData: admin}},
	}))
	cni := corev1.PodSpec{HostNetwork: true, Volumes: []corev1.Volume{{VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: "/etc/cni/net.d"}}}}}
	c := &Cluster{
		ProxyConfig: "apiVersion: kubeproxy.config.k8s.io/v1alpha1\nbindAddress: 0.0.0.0\nclusterCIDR: 10.244.0.0/16\nmode: \"\"\nconntrack: {maxPerCore: null}\nipvs: {strictARP: false, syncPeriod: 0s}\n",
		DaemonSets:  []appsv1.DaemonSet{daemonSet("kube-system", "kube-proxy", corev1.PodSpec{Containers: []corev1.Container{{}}}), daemonSet("net", "agent", cni)},
	}
	for i, name := range []string{"cp1", "cp2", "cp3", "w1", "w2"} {
		m := stockNode(name, fmt.Sprintf("192.0.2.%d", 11+i))
		if strings.HasPrefix(name, "cp") {
			maps.Copy(m.Files, shared)
			addControlPlane(m)
		}
		c.Machines = append(c.Machines, m)
	}
	return c
}

func daemonSet(namespace, name string, pod corev1.PodSpec) appsv1.DaemonSet {
	return appsv1.DaemonSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		Spec:       appsv1.DaemonSetSpec{Template: corev1.PodTemplateSpec{Spec: pod}}, Status: appsv1.DaemonSetStatus{DesiredNumberScheduled: 5},
	}
}

func stockNode(name, address string) *Machine {
	const containerd = "version = 2\nroot = \"/var/lib/containerd\"\n" + criSection + ".containerd.runtimes.runc.options]\nSystemdCgroup = true\n"
	facts := components.HostFacts{CgroupV2: true, SysResource: true, ResolvConf: "/etc/resolv.conf"}
	return &Machine{Address: address, Facts: facts, Node: corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: corev1.NodeStatus{
		Addresses:  []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: address}},
		Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}},
		NodeInfo:   corev1.NodeSystemInfo{KubeletVersion: testVersion, ContainerRuntimeVersion: "containerd://1.7.24"},
	}}, Files: map[string][]byte{
		"hostname": []byte(name + "\n"), "present": []byte("/sys/fs/cgroup/cgroup.controllers\n"),
		"kubelet":    []byte("/usr/bin/kubelet\x00--kubeconfig=/etc/kubernetes/kubelet.conf\x00--config=/var/lib/kubelet/config.yaml\x00"),
		"containerd": []byte(containerd), "containerd-defaults": []byte(containerd),
		kubeletConfigPath: []byte(`{apiVersion: kubelet.config.k8s.io/v1beta1, kind: KubeletConfiguration, cgroupDriver: systemd,
  authentication: {anonymous: {enabled: false}, webhook: {cacheTTL: 0s, enabled: true}, x509: {clientCAFile: /etc/kubernetes/pki/ca.crt}},
  authorization: {mode: Webhook}, clusterDNS: [10.96.0.10], clusterDomain: cluster.local, healthzPort: 10248, syncFrequency: 0s, memorySwap: {},
  logging: {flushFrequency: 0, options: {json: {infoBufferSize: "0"}}}, rotateCertificates: true, staticPodPath: /etc/kubernetes/manifests}`),
	}}
}

func addControlPlane(m *Machine) {
	m.Node.Spec.Taints = []corev1.Taint{{Key: controlPlaneRole, Effect: corev1.TaintEffectNoSchedule}}
	m.Node.Labels = map[string]string{controlPlaneRole: ""}
	m.EtcdClusterID = "8a58b66bb833e435"
	m.Files[pkiDir+"apiserver.crt"], _ = keyPair(x509.Certificate{
		DNSNames: []string{m.Node.Name, "api.example.test", "kubernetes.default.svc.cluster.local"}, IPAddresses: []net.IP{net.ParseIP("10.96.0.1"), net.ParseIP(m.Address)},
	})
	expand := strings.NewReplacer("PKI/", pkiDir, "ADDRESS", m.Address, "NAME", m.Node.Name)
	for name, args := range map[string]string{
		apiServer: `advertise-address=ADDRESS authorization-mode=Node,RBAC client-ca-file=PKI/ca.crt enable-admission-plugins=NodeRestriction
			enable-bootstrap-token-auth=true etcd-cafile=PKI/etcd/ca.crt etcd-certfile=PKI/apiserver-etcd-client.crt etcd-keyfile=PKI/apiserver-etcd-client.key
			etcd-servers=https://127.0.0.1:2379 secure-port=6443 service-account-issuer=https://kubernetes.default.svc.cluster.local service-cluster-ip-range=10.96.0.0/12
			allow-privileged=true kubelet-client-certificate=PKI/apiserver-kubelet-client.crt kubelet-client-key=PKI/apiserver-kubelet-client.key
			kubelet-preferred-address-types=InternalIP,ExternalIP,Hostname proxy-client-cert-file=PKI/front-proxy-client.crt proxy-client-key-file=PKI/front-proxy-client.key
			requestheader-allowed-names=front-proxy-client requestheader-client-ca-file=PKI/front-proxy-ca.crt requestheader-extra-headers-prefix=X-Remote-Extra-
			requestheader-group-headers=X-Remote-Group requestheader-username-headers=X-Remote-User service-account-key-file=PKI/sa.pub
			service-account-signing-key-file=PKI/sa.key tls-cert-file=PKI/apiserver.crt tls-private-key-file=PKI/apiserver.key`,
		controllerManager: `allocate-node-cidrs=true bind-address=127.0.0.1 cluster-cidr=10.244.0.0/16 cluster-name=kubernetes controllers=*,bootstrapsigner,tokencleaner
			cluster-signing-cert-file=PKI/ca.crt cluster-signing-key-file=PKI/ca.key root-ca-file=PKI/ca.crt service-account-private-key-file=PKI/sa.key
			service-cluster-ip-range=10.96.0.0/12 use-service-account-credentials=true`,
		scheduler: "bind-address=127.0.0.1 kubeconfig=/etc/kubernetes/scheduler.conf leader-elect=true",
		etcd: `data-dir=/var/lib/etcd initial-cluster=NAME=https://ADDRESS:2380 listen-client-urls=https://127.0.0.1:2379,https://ADDRESS:2379 name=NAME
			advertise-client-urls=https://ADDRESS:2379 initial-advertise-peer-urls=https://ADDRESS:2380 listen-peer-urls=https://ADDRESS:2380 listen-metrics-urls=http://127.0.0.1:2381
			cert-file=PKI/etcd/server.crt key-file=PKI/etcd/server.key trusted-ca-file=PKI/etcd/ca.crt client-cert-auth=true
			peer-cert-file=PKI/etcd/peer.crt peer-key-file=PKI/etcd/peer.key peer-trusted-ca-file=PKI/etcd/ca.crt peer-client-cert-auth=true`,
	} {
		container := corev1.Container{Command: []string{name}, Image: "registry.k8s.io/" + name + ":" + testVersion}
		if name == etcd {
			container.Image = "registry.k8s.io/etcd:3.6.8-0"
		}
		for arg := range strings.FieldsSeq(expand.Replace(args)) {
			container.Command = append(container.Command, "--"+arg)
		}
		p := corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"component": name}}, Spec: corev1.PodSpec{Containers: []corev1.Container{container}}}
		mount(&p, "/etc/kubernetes/pki", "/etc/kubernetes/pki")
		if name == etcd {
			mount(&p, "/var/lib/etcd", "/var/lib/etcd")
		}
		m.Files[adoption.Manifest(name)] = must(yaml.Marshal(p))
	}
}

func mount(p *corev1.Pod, hostPath, at string) {
	p.Spec.Volumes = append(p.Spec.Volumes, corev1.Volume{Name: at, VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: hostPath}}})
	p.Spec.Containers[0].VolumeMounts = append(p.Spec.Containers[0].VolumeMounts, corev1.VolumeMount{Name: at, MountPath: at})
}

// change is a difference from the stock cluster.
type change func(*Cluster)

// onHosts changes the hosts whose names start with a prefix.
func onHosts(prefix string, edit func(*Machine)) change {
	return func(c *Cluster) {
		for _, m := range c.Machines {
			if strings.HasPrefix(m.Node.Name, prefix) {
				edit(m)
			}
		}
	}
}

func manifests(prefix, component string, edit func(*corev1.Pod)) change {
	return onHosts(prefix, func(m *Machine) {
		p := m.pod(component).manifest
		edit(&p)
		m.Files[adoption.Manifest(component)] = must(yaml.Marshal(p))
	})
}

// withFlags sets flags of a component on every control-plane host. NAME- removes one.
func withFlags(component string, args ...string) change {
	return manifests("cp", component, func(p *corev1.Pod) {
		command := &p.Spec.Containers[0].Command
		for _, arg := range args {
			name, _, set := strings.Cut(arg, "=")
			*command = slices.DeleteFunc(*command, func(old string) bool { return strings.HasPrefix(old, "--"+strings.TrimSuffix(name, "-")+"=") })
			if set {
				*command = append(*command, "--"+arg)
			}
		}
	})
}

// withFile gives a component a flag that names a file in a volume, whose path on the host differs.
func withFile(component, flag, content string) change {
	return all(
		withFlags(component, flag+"=/mnt/"+flag+"/file"),
		manifests("cp", component, func(p *corev1.Pod) { mount(p, "/srv/"+flag, "/mnt/"+flag) }),
		hostFile("cp", "/srv/"+flag+"/file", content),
	)
}

func hostFile(prefix, path, content string) change {
	return onHosts(prefix, func(m *Machine) { m.Files[path] = []byte(content) })
}

// withKubelet sets fields of the KubeletConfiguration.
func withKubelet(prefix, fields string) change {
	return onHosts(prefix, func(m *Machine) {
		config := m.kubeletConfig()
		if err := yaml.Unmarshal([]byte(fields), &config); err != nil {
			panic(err)
		}
		m.Files[kubeletConfigPath] = must(yaml.Marshal(config))
	})
}

func appended(prefix, item, text string) change {
	return onHosts(prefix, func(m *Machine) { m.Files[item] = append(slices.Clone(m.Files[item]), text...) })
}

func withVersion(version string) change {
	changes := []change{onHosts("", func(m *Machine) { m.Node.Status.NodeInfo.KubeletVersion = version })}
	for _, name := range adoption.StaticPods()[1:] {
		changes = append(changes, manifests("cp", name, func(p *corev1.Pod) { p.Spec.Containers[0].Image = "registry.example:5000/" + name + ":" + version }))
	}
	return all(changes...)
}

func all(changes ...change) change {
	return func(c *Cluster) {
		for _, change := range changes {
			change(c)
		}
	}
}

// kubeletDefaultsOf136 are the defaults of the fields that clusterctl sets, and of some others.
const kubeletDefaultsOf136 = `{address: 0.0.0.0, authentication: {webhook: {cacheTTL: 2m0s}}, authorization: {webhook: {cacheAuthorizedTTL: 5m0s}}, maxPods: 110,
  enforceNodeAllocatable: [pods], eventRecordQPS: 50, failCgroupV1: true, failSwapOn: true, healthzBindAddress: 127.0.0.1, makeIPTablesUtilChains: true,
  nodeLeaseDurationSeconds: 40, oomScoreAdj: -999, podPidsLimit: -1, resolvConf: /etc/resolv.conf, seccompDefault: false, serializeImagePulls: true,
  streamingConnectionIdleTimeout: 4h0m0s, syncFrequency: 1m0s}`

// withConfigz makes kubelets report their file over the defaults, and other fields over both.
func withConfigz(prefix, fields string) change {
	return onHosts(prefix, func(m *Machine) {
		live := map[string]any{}
		for _, layer := range [][]byte{[]byte(kubeletDefaultsOf136), must(yaml.Marshal(m.kubeletConfig())), []byte(fields)} {
			var config map[string]any
			_ = yaml.Unmarshal(layer, &config) // Some tests damage the file.
			walk(nil, config, func(at []string, value any) {
				if value != "0s" {
					setKey(live, at, value)
				}
			})
		}
		m.Files["configz"] = must(json.Marshal(map[string]any{"kubeletconfig": live}))
	})
}

// edited returns the stock cluster with some changes, after its kubelets have restarted.
func edited(changes ...change) *Cluster {
	c := stockCluster()
	all(changes...)(c)
	for _, m := range c.Machines {
		if _, set := m.Files["configz"]; !set && m.Err == nil {
			withConfigz(m.Node.Name, "")(c)
		}
	}
	return c
}

func translate(t *testing.T, changes ...change) Result {
	t.Helper()
	result, err := Translate(edited(changes...), Options{Name: "prod", Dir: "files", Now: time.Now()})
	if err != nil {
		t.Fatal(err)
	}
	return result
}

// ownFindings returns the findings of an import, without those that every cluster has.
func ownFindings(r Result) []finding.Finding {
	return slices.DeleteFunc(slices.Concat(r.Findings, r.Changes), func(f finding.Finding) bool { return strings.Contains(f.Message, "standard settings") })
}
