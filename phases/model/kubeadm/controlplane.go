package kubeadm

import (
	"cmp"
	"maps"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
	"sigs.k8s.io/yaml"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/components/kubernetes"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// controlPlane translates the static pods of one host.
func (t *translation) controlPlane(m *Machine) {
	pods := map[string]*pod{}
	for _, name := range adoption.StaticPods() {
		p := m.pod(name)
		if pods[name] = p; p.err != nil || len(p.flags) == 0 && name != etcd {
			t.block(m, remedy.Do("regenerate the manifest with \"kubeadm init phase\""), "%s is missing or is not a valid pod manifest", adoption.Manifest(name))
		}
	}
	k := &t.out.Kubernetes
	t.apiServer(pods[apiServer])
	if len(pods[etcd].flags) > 0 {
		t.stackedEtcd(pods[etcd], pods[apiServer])
		t.out.Etcd.Args = t.carry(pods[etcd])
	} else {
		t.externalEtcd(pods[apiServer])
	}
	t.controllerManager(pods[controllerManager])
	t.scheduler(pods[scheduler])
	k.APIServerArgs, k.ControllerManagerArgs, k.SchedulerArgs = t.carry(pods[apiServer]), t.carry(pods[controllerManager]), t.carry(pods[scheduler])
}

// pkiFile returns the values of a flag that names one of kubeadm's keys or certificates.
func pkiFile(name string) []string { return []string{components.PKIDir + "/" + name} }

func (t *translation) apiServer(p *pod) {
	k, f := &t.out.Kubernetes, p.flags
	if advertised := f.take("advertise-address"); advertised != p.machine.address() {
		t.block(p.machine, remedy.Do("start the kubelet with --node-ip set to the API server's address"),
			"the API server advertises %s, but the node's InternalIP is %s", advertised, p.machine.address())
	}
	t.out.Network.ServiceCIDR = f.take("service-cluster-ip-range")
	f.omit(map[string][]string{
		"allow-privileged": {"true"}, "anonymous-auth": {"true"}, "authorization-mode": {"Node,RBAC", "RBAC,Node"}, "bind-address": {"0.0.0.0", "::"},
		"client-ca-file": pkiFile("ca.crt"), "enable-bootstrap-token-auth": {"true", "false"},
		"encryption-provider-config-automatic-reload": {"true", "false"}, "kubelet-certificate-authority": pkiFile("ca.crt"),
		"kubelet-client-certificate": pkiFile("apiserver-kubelet-client.crt"), "kubelet-client-key": pkiFile("apiserver-kubelet-client.key"),
		"kubelet-preferred-address-types": {"InternalIP,ExternalIP,Hostname"}, "profiling": {"false"},
		"proxy-client-cert-file": pkiFile("front-proxy-client.crt"), "proxy-client-key-file": pkiFile("front-proxy-client.key"),
		"requestheader-allowed-names": {"front-proxy-client"}, "requestheader-client-ca-file": pkiFile("front-proxy-ca.crt"),
		"requestheader-extra-headers-prefix": {"X-Remote-Extra-"}, "requestheader-group-headers": {"X-Remote-Group"},
		"requestheader-username-headers": {"X-Remote-User"}, "secure-port": {"6443"}, "service-account-key-file": pkiFile("sa.pub"),
		"service-account-signing-key-file": pkiFile("sa.key"), "service-node-port-range": {"30000-32767"}, "storage-backend": {"etcd3"},
		"tls-cert-file": pkiFile("apiserver.crt"), "tls-private-key-file": pkiFile("apiserver.key"),
	})
	f["service-account-extend-token-expiration"] = cmp.Or(f["service-account-extend-token-expiration"], "true")
	k.DefaultServiceAccounts = "unchanged"
	t.issuers(p)
	t.authentication(p)
	t.admission(p)
	t.encryption(p)
	t.audit(p)
}

func (t *translation) issuers(p *pod) {
	list := p.flags.take("service-account-issuer")
	p.flags.omit(map[string][]string{"api-audiences": {list}})
	issuers := strings.Split(list, ",")
	own := spec.IssuerPrefix + t.clusterDomain()
	issuer := &t.out.Kubernetes.ServiceAccountIssuer
	if issuers[0] != own {
		issuer.URL = issuers[0]
	}
	issuer.Accepted = slices.DeleteFunc(issuers[1:], func(url string) bool { return url == own })
	issuer.JWKSURI = p.flags.take("service-account-jwks-uri")
}

// configFile takes a flag that names a file, and returns the file's content. It returns nil if the flag is not set.
func (t *translation) configFile(p *pod, flag string) []byte {
	name := p.flags.take(flag)
	content := p.file(name)
	if name != "" && len(content) == 0 {
		t.block(p.machine, remedy.Do("keep the file in a hostPath volume of the pod"), "cannot read %s, which --%s of %s names", name, flag, p.name)
	}
	return content
}

// unsupported reports a configuration file that the spec cannot reference.
func (t *translation) unsupported(p *pod, flag string, err error) {
	if err != nil {
		t.block(p.machine, remedy.Do("change the file, or remove the flag from %s until the adoption is finalized", adoption.Manifest(p.name)),
			"the file of --%s is not supported: %v", flag, err)
	}
}

func (t *translation) audit(p *pod) {
	k := &t.out.Kubernetes
	if policy := t.configFile(p, "audit-policy-file"); policy != nil {
		t.unsupported(p, "audit-policy-file", kubernetes.CheckAuditPolicy(policy))
		k.AuditPolicyPath = t.save("audit-policy.yaml", policy)
	}
	log := p.flags.take("audit-log-path")
	if p.onHost(log) != "" {
		for name, value := range auditRetention(p.version()) {
			p.flags[name] = cmp.Or(p.flags[name], value)
		}
	}
	if p.onHost(log) != auditLog {
		t.checkPruned(p.machine, path.Dir(auditLog))
	}
	for _, d := range p.machine.directories() {
		if d.Path == path.Dir(auditLog) && (d.Mode != "700" || d.Owner != "0:0") {
			t.warn(p.machine, remedy.Do("run your log collector as root"), "%s becomes readable only by root", d.Path)
		}
	}
	if config := t.webhookConfig(p, "audit-webhook-config-file"); config != nil {
		k.AuditWebhook = &spec.AuditWebhook{ConfigPath: t.save("audit-webhook.kubeconfig", config)}
	}
}

func (t *translation) stackedEtcd(p, api *pod) {
	m, f := p.machine, p.flags
	at := func(address string, port int) string { return components.URL("https", address, port) }
	client, peer := at(m.address(), components.EtcdClientPort), at(m.address(), components.EtcdPeerPort)
	loopbacks := []string{at("127.0.0.1", components.EtcdClientPort), at("::1", components.EtcdClientPort)}
	if name := f.take("name"); name != m.Node.Name {
		t.block(m, remedy.Do("save an etcd snapshot, then set --name=%s in %s", m.Node.Name, adoption.Manifest(etcd)).Then("the member keeps its ID and data"),
			"the etcd member is named %s instead of after its node", name)
	}
	t.checkEtcdDir(p)
	maps.DeleteFunc(f, func(name, _ string) bool { return strings.HasPrefix(name, "initial-cluster") })
	if on, _ := strconv.ParseBool(f.take("experimental-initial-corrupt-check")); on && !strings.Contains(f["feature-gates"], "InitialCorruptCheck") {
		f["feature-gates"] = strings.TrimPrefix(f["feature-gates"]+",InitialCorruptCheck=true", ",") // etcd 3.7 has only the feature gate.
	}
	f.omit(map[string][]string{
		"advertise-client-urls": {client}, "cert-file": pkiFile("etcd/server.crt"), "client-cert-auth": {"true"},
		"experimental-watch-progress-notify-interval": {"5s"},
		"initial-advertise-peer-urls":                 {peer}, "key-file": pkiFile("etcd/server.key"),
		"listen-client-urls":  {loopbacks[0] + "," + client, loopbacks[1] + "," + client, at("0.0.0.0", components.EtcdClientPort)},
		"listen-metrics-urls": {"http://127.0.0.1:2381", "http://[::1]:2381"}, "listen-peer-urls": {peer, at("0.0.0.0", components.EtcdPeerPort)},
		"peer-cert-file": pkiFile("etcd/peer.crt"), "peer-client-cert-auth": {"true"}, "peer-key-file": pkiFile("etcd/peer.key"),
		"peer-trusted-ca-file": pkiFile("etcd/ca.crt"), "snapshot-count": {"10000"}, "trusted-ca-file": pkiFile("etcd/ca.crt"),
		"watch-progress-notify-interval": {"5s"},
	})
	if urls := f["listen-metrics-urls"]; urls != "" && !slices.ContainsFunc(strings.Split(urls, ","), func(u string) bool {
		return !strings.HasPrefix(u, "http://") || !strings.HasSuffix(u, ":2381")
	}) {
		delete(f, "listen-metrics-urls")
		t.out.ControlPlane.ExposeMetrics = true
	}
	if quota, err := strconv.ParseInt(f["quota-backend-bytes"], 10, 64); err == nil {
		delete(f, "quota-backend-bytes")
		t.out.Etcd.Quota = resource.NewQuantity(quota, resource.BinarySI).String()
	}
	delete(api.flags, "etcd-servers") // The API server will use all members.
	api.flags.omit(map[string][]string{
		"etcd-cafile": pkiFile("etcd/ca.crt"), "etcd-certfile": pkiFile("apiserver-etcd-client.crt"), "etcd-keyfile": pkiFile("apiserver-etcd-client.key"),
		"etcd-prefix": {"/registry"},
	})
	t.Import.EtcdClusterID = m.EtcdClusterID
}

func (t *translation) externalEtcd(api *pod) {
	endpoints := strings.Split(api.flags.take("etcd-servers"), ",")
	slices.Sort(endpoints)
	onControlPlane := api.machine.runs(etcd) || slices.ContainsFunc(endpoints, func(endpoint string) bool {
		u, err := url.Parse(endpoint)
		return err == nil && slices.Contains([]string{"127.0.0.1", "localhost", "::1", api.machine.address()}, u.Hostname())
	})
	if onControlPlane {
		t.block(api.machine, remedy.Do("move etcd to hosts outside the cluster, or into kubeadm's static pods"), "etcd runs on this control-plane host, but not as kubeadm's static pod")
	}
	t.out.Etcd.External = &spec.ExternalEtcd{
		Endpoints: endpoints, Prefix: cmp.Or(api.flags.take("etcd-prefix"), "/registry"),
		CAFile:   t.save("etcd-ca.crt", t.configFile(api, "etcd-cafile")),
		CertFile: t.save("etcd-client.crt", t.configFile(api, "etcd-certfile")),
		KeyFile:  t.save("etcd-client.key", t.configFile(api, "etcd-keyfile")),
	}
}

// isClientCertificate reports whether a saved file may differ between hosts. All hosts will use that of the first.
func isClientCertificate(name string) bool { return strings.HasPrefix(path.Base(name), "etcd-client.") }

// controller takes the flags that the controller manager and the scheduler share.
func (t *translation) controller(p *pod, kubeconfig string) {
	config := []string{components.KubernetesDir + "/" + kubeconfig}
	p.flags.omit(map[string][]string{
		"authentication-kubeconfig": config, "authorization-kubeconfig": config, "bind-address": {"127.0.0.1", "::1"}, "kubeconfig": config,
		"leader-elect": {"true", "false"}, "profiling": {"false"},
	})
	if p.flags.take("bind-address") != "" {
		t.out.ControlPlane.ExposeMetrics = true
	}
}

func (t *translation) controllerManager(p *pod) {
	t.controller(p, "controller-manager.conf")
	f, n := p.flags, &t.out.Network
	n.PodCIDR = f.take("cluster-cidr")
	for _, name := range []string{"node-cidr-mask-size", "node-cidr-mask-size-ipv4", "node-cidr-mask-size-ipv6"} {
		if size, err := strconv.Atoi(f.take(name)); err == nil && strings.HasSuffix(name, "ipv6") && n.IsDualStack() {
			n.NodeMaskIPv6 = size
		} else if err == nil {
			n.NodeMask = size
		}
	}
	for _, name := range []string{"allocate-node-cidrs", "cluster-name", "cluster-signing-duration"} {
		delete(f, name) // The spec cannot set it, and the comparison reports the change.
	}
	f.omit(map[string][]string{
		"client-ca-file": pkiFile("ca.crt"), "cluster-signing-cert-file": append(pkiFile("ca.crt"), ""), "cluster-signing-key-file": append(pkiFile("ca.key"), ""),
		"controllers": {"*,bootstrapsigner,tokencleaner"}, "requestheader-client-ca-file": pkiFile("front-proxy-ca.crt"), "root-ca-file": pkiFile("ca.crt"),
		"service-account-private-key-file": pkiFile("sa.key"), "service-cluster-ip-range": {n.ServiceCIDR}, "use-service-account-credentials": {"true"},
	})
}

func (t *translation) scheduler(p *pod) {
	t.controller(p, "scheduler.conf")
	text := t.configFile(p, "config")
	if text == nil {
		return
	}
	var config map[string]any
	err := yaml.Unmarshal(text, &config)
	if connection, ok := config["clientConnection"].(map[string]any); ok {
		delete(connection, "kubeconfig")
	}
	if err == nil {
		text, err = yaml.Marshal(config)
	}
	t.unsupported(p, "config", cmp.Or(err, kubernetes.CheckSchedulerConfig(text)))
	t.out.Kubernetes.SchedulerConfigPath = t.save("scheduler.yaml", []byte(t.toHost(p, string(text))))
}
