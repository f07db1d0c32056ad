package kubernetes

import (
	"encoding/base64"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	apiserverv1 "k8s.io/apiserver/pkg/apis/apiserver/v1"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	podsecurityv1 "k8s.io/pod-security-admission/admission/api/v1"
	"sigs.k8s.io/yaml"

	"clusterctl/components"
	"clusterctl/components/balancer"
	"clusterctl/components/etcd"
	"clusterctl/components/resource"
	"clusterctl/pki"
	"clusterctl/provision/spec"
)

// APIServer is kube-apiserver on a control plane.
type APIServer struct{}

// Name is the unit's name without suffix.
func (APIServer) Name() string { return "kube-apiserver" }

const (
	auditPath   = components.KubernetesDir + "/audit-policy.yaml"
	auditLogDir = "/var/log/kubernetes"
)

// AdmissionPath has the level of Pod Security of namespaces that set none.
const AdmissionPath = components.KubernetesDir + "/admission.yaml"

// EncryptionPath says with which keys API servers write and read Secrets.
const EncryptionPath = components.KubernetesDir + "/encryption.yaml"

// Resources gives certificates, policies and the unit.
func (c APIServer) Resources(n components.Node) ([]resource.Resource, error) {
	reads, err := apiServerFiles(n)
	if err != nil {
		return nil, err
	}
	if balancer.BalancesEtcd(n) {
		files, err := balancer.ForEtcd(n, c.Name()+".service")
		if err != nil {
			return nil, err
		}
		reads = append(reads, files...)
	}
	unit, err := service(n, c.Name(), "notify", APIServerArgs(n), []string{"etcd.service"}, reads)
	logs := resource.Dir{Host: n.Host.Name, Path: auditLogDir, Mode: 0o700, Owner: "root:root"}
	return append(append(reads, logs), unit...), err
}

func apiServerFiles(n components.Node) ([]resource.Resource, error) {
	host := n.Host.Name
	etcdCA, etcdClient, err := etcd.Login(n)
	if err != nil {
		return nil, err
	}
	server, err := n.LeafFile(pki.APIServer)
	if err != nil {
		return nil, err
	}
	out := []resource.Resource{
		components.Public(host, components.ClusterCAPath, n.Secrets.Trusted(pki.ClusterCA)),
		n.FrontProxyCA(),
		etcdCA,
		components.Secret(host, components.ServiceKeyPath, n.Secrets.ServiceAccount().KeyPEM.Reveal()),
		components.Public(host, components.ServicePubPath, n.Secrets.ServiceAccount().PublicPEM),
		server, etcdClient,
	}
	for _, name := range []string{pki.APIServerKubeletClient, pki.FrontProxyClient} {
		f, err := n.LeafFile(name)
		if err != nil {
			return nil, err
		}
		out = append(out, f)
	}
	audit, err := auditFile(n)
	if err != nil {
		return nil, err
	}
	login, err := loginFiles(n)
	if err != nil {
		return nil, err
	}
	admission, err := admissionFile(n)
	if err != nil {
		return nil, err
	}
	auditWebhook, err := auditWebhookFiles(n)
	if err != nil {
		return nil, err
	}
	out = slices.Concat(out, []resource.Resource{audit, admission}, login, auditWebhook)
	text, err := yaml.Marshal(encryption(n))
	if err != nil {
		return nil, err
	}
	return append(out, components.Secret(host, EncryptionPath, text)), nil
}

// APIServerArgs is kube-apiserver's argument vector without the program.
func APIServerArgs(n components.Node) []string {
	net, k := n.Spec.Spec.Network, n.Spec.Spec.Kubernetes
	own := map[string]string{
		"advertise-address":                n.Address(),
		"bind-address":                     wildcard(n),
		"secure-port":                      strconv.Itoa(components.APIServerPort),
		"etcd-servers":                     strings.Join(etcd.Endpoints(n), ","),
		"etcd-cafile":                      components.EtcdCAPath,
		"etcd-certfile":                    components.EtcdClientPath,
		"etcd-keyfile":                     components.EtcdClientPath,
		"client-ca-file":                   components.ClusterCAPath,
		"tls-cert-file":                    components.Certificates[pki.APIServer].Path,
		"tls-private-key-file":             components.Certificates[pki.APIServer].Path,
		"tls-cipher-suites":                strings.Join(components.CipherSuites(), ","),
		"service-account-issuer":           n.Spec.ServiceAccountIssuers()[0],
		"service-account-key-file":         components.ServicePubPath,
		"service-account-signing-key-file": components.ServiceKeyPath,
		// Tokens end when they say so. Clients read them again since client-go v0.15 (Kubernetes, KEP 1205).
		"service-account-extend-token-expiration": "false",
		"service-cluster-ip-range":                net.ServiceCIDR,
		"authorization-mode":                      "Node,RBAC",
		"authentication-config":                   authnPath,
		"enable-admission-plugins":                admissionPlugins(k.APIServerArgs, configuredPluginNames(n)...),
		"admission-control-config-file":           AdmissionPath,
		"audit-policy-file":                       auditPath,
		"audit-log-path":                          auditLogDir + "/audit.log",
		"audit-log-maxage":                        "30",
		"audit-log-maxbackup":                     "10",
		"audit-log-maxsize":                       "100",
		"kubelet-client-certificate":              components.Certificates[pki.APIServerKubeletClient].Path,
		"kubelet-client-key":                      components.Certificates[pki.APIServerKubeletClient].Path,
		"kubelet-certificate-authority":           components.ClusterCAPath,
		"kubelet-preferred-address-types":         "InternalIP,Hostname",
		"proxy-client-cert-file":                  components.Certificates[pki.FrontProxyClient].Path,
		"proxy-client-key-file":                   components.Certificates[pki.FrontProxyClient].Path,
		"requestheader-client-ca-file":            components.FrontProxyCAPath,
		"requestheader-allowed-names":             "front-proxy-client",
		"requestheader-username-headers":          "X-Remote-User",
		"requestheader-group-headers":             "X-Remote-Group",
		"requestheader-extra-headers-prefix":      "X-Remote-Extra-",
		"encryption-provider-config":              EncryptionPath,
		"allow-privileged":                        "true",
		"profiling":                               "false",
		"goaway-chance":                           "0.001",
		"shutdown-delay-duration":                 shutdownDelay(n).String(),
		// GOAWAY at once: clients then go to another server with the same request. The alternative
		// answers with 429 and has every client wait for 5 s (apiserver/pkg/server/filters/with_retry_after.go).
		"shutdown-send-retry-after":               "false",
		"shutdown-watch-termination-grace-period": "2s",
	}
	if e := n.Spec.Spec.Etcd.External; e != nil {
		own["etcd-prefix"] = e.Prefix
	}
	if balancer.BalancesEtcd(n) {
		own["etcd-servers"] = balancer.EtcdURL()
	}
	if k.AuditWebhook != nil {
		own["audit-webhook-config-file"] = auditWebhookPath
	}
	if n.Spec.Spec.Provider.CloudControllerAddon() != "" { // Without a private network, controllers report only an ExternalIP.
		own["kubelet-preferred-address-types"] = "InternalIP,ExternalIP,Hostname"
	}
	askOthers(n.Spec, own)
	extra := maps.Clone(k.APIServerArgs)
	delete(extra, "enable-admission-plugins") // they are among ours
	return append(components.Flags(emulate(n, own), extra), issuerArgs(n.Spec)...)
}

// shutdownDelay is how long an API server that stops serves still, so that balancers send nobody there any more when it
// ends. Those of our hosts see it within a moment. That of a cloud asks twice before it believes it, and the first time
// up to BalancerCheck later.
func shutdownDelay(n components.Node) time.Duration {
	if own, err := time.ParseDuration(n.Spec.Spec.Kubernetes.APIServerArgs["shutdown-delay-duration"]); err == nil {
		return own
	}
	if n.Spec.Spec.Provider.Balances() && len(n.Inventory.ControlPlanes()) > 1 {
		return 3 * spec.BalancerCheck
	}
	return 2 * time.Second
}

// admissionPlugins are those that are on beside Kubernetes' own: ours, unless the spec disables them, and the spec's. A
// Service with external IPs takes traffic that is for others (CVE-2020-8554).
func admissionPlugins(args map[string]string, configured ...string) string {
	off := strings.Split(args["disable-admission-plugins"], ",")
	out := slices.DeleteFunc([]string{"NodeRestriction", "DenyServiceExternalIPs", "EventRateLimit"}, func(p string) bool { return slices.Contains(off, p) })
	for _, p := range append(strings.Split(args["enable-admission-plugins"], ","), configured...) {
		if p != "" && !slices.Contains(out, p) {
			out = append(out, p)
		}
	}
	return strings.Join(out, ",")
}

// encryption writes Secrets as the spec wants, the first provider with its first key, and reads what any other value of
// the field or any other key has written before: with none they are written plain, and the old ones are not lost.
func encryption(n components.Node) apiserverv1.EncryptionConfiguration {
	var keys []apiserverv1.Key
	var services []apiserverv1.ProviderConfiguration
	all := n.Secrets.Encryption()
	for _, k := range all {
		if k.Socket != "" {
			services = append(services, apiserverv1.ProviderConfiguration{KMS: &apiserverv1.KMSConfiguration{APIVersion: "v2", Name: k.Name, Endpoint: "unix://" + k.Socket}})
			continue
		}
		keys = append(keys, apiserverv1.Key{Name: k.Name, Secret: base64.StdEncoding.EncodeToString(k.Key.Reveal())})
	}
	ordered := []apiserverv1.ProviderConfiguration{{Identity: &apiserverv1.IdentityConfiguration{}}}
	if len(keys) > 0 {
		ordered = []apiserverv1.ProviderConfiguration{
			{Secretbox: &apiserverv1.SecretboxConfiguration{Keys: keys}}, {AESCBC: &apiserverv1.AESConfiguration{Keys: keys}}, ordered[0],
		}
		first := slices.Index([]string{"secretbox", "aescbc", "none"}, n.Spec.Spec.Kubernetes.Encryption)
		ordered = slices.Concat(ordered[first:first+1], ordered[:first], ordered[first+1:])
	}
	if all[0].Socket != "" {
		ordered = append(services, ordered...)
	} else {
		ordered = slices.Insert(ordered, 1, services...)
	}
	return apiserverv1.EncryptionConfiguration{
		TypeMeta:  metav1.TypeMeta{APIVersion: "apiserver.config.k8s.io/v1", Kind: "EncryptionConfiguration"},
		Resources: []apiserverv1.ResourceConfiguration{{Resources: []string{"secrets"}, Providers: ordered}},
	}
}

// auditPolicy records who did what, never the content of Secrets and tokens, and omits the
// components' own reading.
func auditPolicy() auditv1.Policy {
	core := func(r ...string) []auditv1.GroupResources { return []auditv1.GroupResources{{Resources: r}} }
	return auditv1.Policy{
		TypeMeta:   metav1.TypeMeta{APIVersion: "audit.k8s.io/v1", Kind: "Policy"},
		OmitStages: []auditv1.Stage{auditv1.StageRequestReceived},
		Rules: []auditv1.PolicyRule{
			{Level: auditv1.LevelNone, NonResourceURLs: []string{"/healthz*", "/livez*", "/readyz*", "/version", "/openapi*"}},
			{Level: auditv1.LevelNone, Resources: []auditv1.GroupResources{{Resources: []string{"events"}}, {Group: "events.k8s.io"}}},
			{Level: auditv1.LevelNone, Resources: []auditv1.GroupResources{{Group: "coordination.k8s.io", Resources: []string{"leases"}}}},
			{Level: auditv1.LevelMetadata, Resources: core("secrets")}, // also what nodes read
			{Level: auditv1.LevelNone, UserGroups: []string{"system:nodes"}, Verbs: []string{"get", "list", "watch"}},
			{Level: auditv1.LevelNone, Users: []string{"system:kube-controller-manager", "system:kube-scheduler", "system:kube-proxy", "system:apiserver"}, Verbs: []string{"get", "list", "watch"}},
			{Level: auditv1.LevelMetadata, Resources: append(core("configmaps", "serviceaccounts/token"), auditv1.GroupResources{Group: "authentication.k8s.io", Resources: []string{"tokenreviews"}})},
			{Level: auditv1.LevelRequest, Verbs: []string{"create", "update", "patch", "delete", "deletecollection"}},
			{Level: auditv1.LevelMetadata},
		},
	}
}

// admissionFile sets the pod security level of namespaces that set none: what is refused, and what is only warned of and
// logged. Events are limited where they would be written faster than anybody can read them.
func admissionFile(n components.Node) (resource.File, error) {
	level, exempt := n.Spec.Spec.Kubernetes.PodSecurity, n.Spec.Spec.Kubernetes.PodSecurityExemptions
	security := podsecurityv1.PodSecurityConfiguration{
		TypeMeta: metav1.TypeMeta{APIVersion: "pod-security.admission.config.k8s.io/v1", Kind: "PodSecurityConfiguration"},
		Defaults: podsecurityv1.PodSecurityDefaults{
			Enforce: level, EnforceVersion: "latest", Audit: "restricted", AuditVersion: "latest", Warn: "restricted", WarnVersion: "latest",
		},
		Exemptions: podsecurityv1.PodSecurityExemptions{ // The API server rejects duplicates.
			Namespaces:     sets.List(sets.New(exempt.Namespaces...).Insert(metav1.NamespaceSystem)),
			Usernames:      sets.List(sets.New(exempt.Usernames...)),
			RuntimeClasses: sets.List(sets.New(exempt.RuntimeClasses...)),
		},
	}
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&security)
	if err != nil {
		return resource.File{}, err
	}
	configured, err := configuredPlugins(n)
	if err != nil {
		return resource.File{}, err
	}
	plugins := []any{map[string]any{"name": "PodSecurity", "configuration": fields}}
	if !slices.Contains(configuredPluginNames(n), "EventRateLimit") {
		plugins = append(plugins, map[string]any{"name": "EventRateLimit", "configuration": map[string]any{
			"apiVersion": "eventratelimit.admission.k8s.io/v1alpha1", "kind": "Configuration",
			"limits": []any{map[string]any{"type": "Namespace", "qps": 100, "burst": 1000, "cacheSize": 2000}},
		}})
	}
	for _, p := range configured {
		plugins = append(plugins, map[string]any{"name": p.Name, "configuration": p.Configuration})
	}
	return n.YAML(AdmissionPath, map[string]any{"apiVersion": "apiserver.config.k8s.io/v1", "kind": "AdmissionConfiguration", "plugins": plugins})
}
