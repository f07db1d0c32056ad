package spec

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// Addons are the workloads that are installed with the cluster.
type Addons struct {
	// Source of resource metrics for "kubectl top" and autoscalers: metrics-server or none. Default metrics-server.
	Metrics string `json:"metrics,omitempty" jsonschema:"enum=metrics-server,enum=none,default=metrics-server"`
	// Volume provisioner for the default StorageClass: local-path (directories on the pod's node), cloud (the cloud's CSI driver, pulled from a registry) or none. Default none.
	Storage string `json:"storage,omitempty" jsonschema:"enum=local-path,enum=cloud,enum=none,default=none"`
	// Settings for storage: cloud.
	CloudStorage CloudStorage `json:"cloudStorage,omitempty"`
	// Ingress and Gateway API controller on ports 80 and 443 of the workers: traefik or none. Default none.
	Ingress string `json:"ingress,omitempty" jsonschema:"enum=traefik,enum=none,default=none"`
	// Addresses for Services of type LoadBalancer, announced by MetalLB. Not available on AWS and GCP.
	LoadBalancer *LoadBalancerAddon `json:"loadBalancer,omitempty"`
	// DNS settings for pods.
	DNS DNS `json:"dns,omitempty"`
	// Resources and placement of the bundled add-ons' pods.
	Pods AddonPods `json:"pods,omitempty"`
	// Manifests and kustomizations to apply, in order.
	Manifests []Manifests `json:"manifests,omitempty"`
	// Helm charts to install after the manifests, in order.
	Charts []Chart `json:"charts,omitempty"`
}

// DNS configures name resolution for pods.
type DNS struct {
	// coredns runs CoreDNS as cluster DNS. With none, you run the Service kube-system/kube-dns yourself, on the address of cluster DNS. Default coredns.
	Server string `json:"server,omitempty" jsonschema:"enum=coredns,enum=none,default=coredns"`
	// node runs a DNS cache on each node; none sends every query to cluster DNS. Default none.
	Cache string `json:"cache,omitempty" jsonschema:"enum=node,enum=none,default=none"`
	// Cluster IP of the DNS Service, in the first Service range. Default: the tenth address of that range.
	Address string `json:"address,omitempty"`
	// Name servers that the kubelets give to new pods, such as the address of your own node-local cache. At most three. Not valid with cache: node. Default: the address of cluster DNS.
	NameServers []string `json:"nameServers,omitempty"`
	// DNS servers for custom zones, such as corp.example: [192.0.2.53].
	Zones map[string][]string `json:"zones,omitempty"`
}

// Manifests is an add-on that consists of Kubernetes manifests.
type Manifests struct {
	// Name of the add-on in plans and messages.
	Name string `json:"name" jsonschema:"pattern=^[a-z0-9]([-a-z0-9]*[a-z0-9])?$,maxLength=53"`
	// A file, a directory of .yaml, .yml and .json files, or a directory with a kustomization. Relative to the spec file.
	Path string `json:"path"`
	// Namespace for objects that do not set one. It is created if it is missing. Default default.
	Namespace string `json:"namespace,omitempty" jsonschema:"default=default"`
	// Pod Security level to enforce in the namespace: privileged, baseline or restricted. If unset, no label is added.
	PodSecurity string `json:"podSecurity,omitempty" jsonschema:"enum=privileged,enum=baseline,enum=restricted"`
	// Names of manifests or charts that must be applied and ready before this add-on.
	After []string `json:"after,omitempty"`
}

// Chart is a Helm chart with its values.
type Chart struct {
	// Name of the release.
	Name string `json:"name" jsonschema:"pattern=^[a-z0-9]([-a-z0-9]*[a-z0-9])?$,maxLength=53"`
	// Name of a chart in repo, a directory or archive relative to the spec file, the URL of an archive, or oci://registry/name:version.
	Chart string `json:"chart"`
	// URL of the chart repository: https://, http:// or oci://.
	Repo string `json:"repo,omitempty"`
	// Exact chart version, such as 1.4.2. Required with repo.
	Version string `json:"version,omitempty"`
	// Expected digest of a remote chart, sha256:...: that of the archive, or that of the manifest in an OCI registry.
	Digest string `json:"digest,omitempty" jsonschema:"pattern=^sha256:[0-9a-f]{64}$"`
	// PEM CA certificate that verifies the repository or registry, in addition to the system's CAs. Relative to the spec file.
	CAPath string `json:"caPath,omitempty"`
	// Credentials for the repository or registry. They are read only when the chart is not in the cache.
	Credentials *Credentials `json:"credentials,omitempty"`
	// Namespace of the release. It is created if it is missing. Default default.
	Namespace string `json:"namespace,omitempty" jsonschema:"default=default"`
	// Pod Security level to enforce in the namespace: privileged, baseline or restricted. If unset, no label is added.
	PodSecurity string `json:"podSecurity,omitempty" jsonschema:"enum=privileged,enum=baseline,enum=restricted"`
	// Time limit for each hook of an install or upgrade and for the chart's webhooks to respond, such as 15m. If unset, the limit is 5m.
	Timeout string `json:"timeout,omitempty"`
	// Values files, relative to the spec file. Later files take precedence.
	ValuesFiles []string `json:"valuesFiles,omitempty" sensitive:"file"`
	// Values that take precedence over valuesFiles.
	Values map[string]any `json:"values,omitempty" sensitive:"text"`
	// Secret values: maps a value path, such as auth.password, to the environment variable that holds the value.
	SecretValues map[string]string `json:"secretValues,omitempty" sensitive:"secret"`
	// Names of manifests or charts that must be applied and ready before this add-on.
	After []string `json:"after,omitempty"`
}

// IsRemote reports whether the chart must be downloaded.
func (c Chart) IsRemote() bool { return c.Repo != "" || strings.Contains(c.Chart, "://") }

// DefaultHookTimeout is that of the Helm CLI.
const DefaultHookTimeout = 5 * time.Minute

// HookTimeout returns the time limit for each hook.
func (c Chart) HookTimeout() time.Duration {
	d, _ := time.ParseDuration(c.Timeout) // checked when the spec was read
	return cmp.Or(d, DefaultHookTimeout)
}

// PodSecurityLevels returns the level that add-ons set for each of their namespaces, or an empty one.
func (a Addons) PodSecurityLevels() map[string]string {
	out := map[string]string{}
	for _, m := range a.Manifests {
		out[m.Namespace] = cmp.Or(out[m.Namespace], m.PodSecurity)
	}
	for _, c := range a.Charts {
		out[c.Namespace] = cmp.Or(out[c.Namespace], c.PodSecurity)
	}
	return out
}

func (a *Addons) setDefaults() {
	for i := range a.Manifests {
		setElementDefaults(&a.Manifests[i])
	}
	for i := range a.Charts {
		setElementDefaults(&a.Charts[i])
	}
}

// checkAddons: names are of one add-on each, and remote charts are pinned.
func (v *validator) checkAddons() {
	a := v.c.Spec.Addons
	names := v.distinct()
	for _, c := range v.c.Spec.Network.Charts() {
		names.add(c.Name, at("network", "cni"), "add-on name %s")
	}
	for i, m := range a.Manifests {
		path := at("addons", "manifests").Index(i)
		names.add(m.Name, path.Child("name"), "add-on name %s")
		v.checkNamespace(path.Child("namespace"), m.Namespace)
		v.checkAddonLevel(path, m.Namespace, m.PodSecurity)
		if strings.Contains(m.Path, "://") {
			v.blockUp(path.Child("path"), "is a URL, but manifests are read only from local files", remedy.Do("download the file, and name its path"))
		}
	}
	for i, c := range a.Charts {
		path := at("addons", "charts").Index(i)
		names.add(c.Name, path.Child("name"), "add-on name %s")
		v.checkNamespace(path.Child("namespace"), c.Namespace)
		v.checkAddonLevel(path, c.Namespace, c.PodSecurity)
		v.checkChartSource(path, c)
		if c.Timeout != "" {
			v.checkDuration(path.Child("timeout"), c.Timeout, 6*time.Hour)
		}
		for value, variable := range c.SecretValues {
			v.checkSecretValue(path, value, variable)
		}
	}
	v.checkCNI()
	v.checkAddonOrder()
	v.checkDNSZones(at("addons", "dns", "zones"), a.DNS.Zones)
	v.checkLoadBalancerAddon()
	v.checkCloudStorage()
}

func (v *validator) checkSecretValue(chart *field.Path, value, variable string) {
	if !variableName.MatchString(variable) {
		v.add(chart.Child("secretValues").Key(value), "must be set to the name of an environment variable", remedy.Do("specify the variable's name, not its value"))
	}
}

func (v *validator) checkAddonLevel(path *field.Path, namespace, level string) {
	if first := v.c.AllAddons().PodSecurityLevels()[namespace]; level != "" && level != first {
		v.add(path.Child("podSecurity"), fmt.Sprintf("conflicts with an earlier add-on, which sets level %q for namespace %s", first, namespace),
			remedy.Do("use the same level for all add-ons in that namespace"))
	}
}

// exactVersion matches a version and no range, so that a spec always means the same chart.
var exactVersion = regexp.MustCompile(`^v?\d+(\.\d+){0,2}([-+][0-9A-Za-z.+-]+)?$`)

func (v *validator) checkChartSource(path *field.Path, c Chart) {
	untagged := strings.HasPrefix(c.Chart, "oci://") && !strings.Contains(c.Chart[strings.LastIndex(c.Chart, "/"):], ":")
	switch {
	case c.Repo != "":
		v.checkURL(path.Child("repo"), c.Repo, "https", "http", "oci")
		if strings.ContainsAny(c.Chart, "/:") {
			v.add(path.Child("chart"), fmt.Sprintf(`must be a chart name without "/" or ":" when repo is set, got %q`, c.Chart), nil)
		}
	case c.IsRemote():
		v.checkURL(path.Child("chart"), c.Chart, "https", "http", "oci")
	case c.Credentials != nil:
		v.add(path.Child("credentials"), "cannot be used with a local chart", nil)
	}
	switch {
	case c.Version == "" && (c.Repo != "" || untagged && c.Digest == ""):
		v.add(path.Child("chart"), "a remote chart needs a version", nil)
	case c.Version == "":
	case c.Repo == "" && !untagged:
		v.add(path.Child("version"), "can be used only with \"repo\" or with an untagged oci:// chart", nil)
	case !exactVersion.MatchString(c.Version):
		v.add(path.Child("version"), fmt.Sprintf("must be an exact version such as 1.4.2, got %q", c.Version), nil)
	}
	if c.CAPath != "" && !c.IsRemote() {
		v.add(path.Child("caPath"), "cannot be used with a local chart", nil)
	}
	if c.Credentials != nil {
		v.checkCredentials(path.Child("credentials"), *c.Credentials)
	}
}

// variableName is that of an environment variable (POSIX.1-2017, 3.235).
var variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

func (v *validator) checkNamespace(path *field.Path, name string) {
	for _, problem := range content.IsDNS1123Label(name) {
		v.add(path, problem, nil)
	}
}

func (v *validator) checkDNSZones(path *field.Path, zones map[string][]string) {
	for zone, servers := range zones {
		if problems := content.IsDNS1123Subdomain(strings.ToLower(zone)); len(problems) > 0 {
			v.add(path.Key(zone), fmt.Sprintf("%q is not a DNS name", zone), nil)
		}
		if own := v.c.Spec.Network.ClusterDomain; strings.HasSuffix("."+strings.ToLower(zone), "."+own) {
			v.add(path.Key(zone), "is inside the cluster domain", remedy.Do("use a zone outside %s", own))
		}
		if len(servers) == 0 {
			v.add(path.Key(zone), "must list at least one server", nil)
		}
		v.checkServers(path.Key(zone), servers)
	}
}

// EnforcesPolicies reports whether NetworkPolicies block beside a pod network that only connects.
func (n Network) EnforcesPolicies() bool {
	return n.NetworkPolicies == "enforce" || n.NetworkPolicies == "" && (!n.EnforcementPending || n.KubeProxy == "nftables")
}
