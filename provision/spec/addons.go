package spec

import (
	"fmt"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// Addons is what comes with the cluster and runs in it as pods.
type Addons struct {
	// What measures pods and nodes for "kubectl top" and autoscalers: metrics-server or none. Default metrics-server.
	Metrics string `json:"metrics,omitempty" jsonschema:"enum=metrics-server,enum=none,default=metrics-server"`
	// What makes volumes for claims: local-path (directories on the host where the pod runs, of the default StorageClass) or none. Default none.
	Storage string `json:"storage,omitempty" jsonschema:"enum=local-path,enum=none,default=none"`
	// What serves Ingress and Gateway API on ports 80 and 443 of the workers: traefik or none. Default none.
	Ingress string `json:"ingress,omitempty" jsonschema:"enum=traefik,enum=none,default=none"`
	// How names are resolved for pods.
	DNS DNS `json:"dns,omitempty"`
	// Objects of your own, as files.
	Manifests []Manifests `json:"manifests,omitempty"`
	// Helm charts of your own.
	Charts []Chart `json:"charts,omitempty"`
}

// DNS is how names are resolved for pods.
type DNS struct {
	// node has a cache on each host answer its pods first; none asks cluster DNS each time. Default none.
	Cache string `json:"cache,omitempty" jsonschema:"enum=node,enum=none,default=none"`
	// Servers for zones of your own, such as corp.example: [192.0.2.53].
	Zones map[string][]string `json:"zones,omitempty"`
}

// Manifests is objects of the API in files.
type Manifests struct {
	// Name of the add-on, for plans and messages.
	Name string `json:"name" jsonschema:"pattern=^[a-z0-9]([-a-z0-9]*[a-z0-9])?$,maxLength=53"`
	// File, or folder whose .yaml, .yml and .json files are taken; of a folder with a kustomization what that gives. Relative to the spec's file.
	Path string `json:"path"`
	// Namespace of objects that name none; it is made where it is missing. Default default.
	Namespace string `json:"namespace,omitempty" jsonschema:"default=default"`
}

// Chart is a Helm chart with its values.
type Chart struct {
	// Name of the release.
	Name string `json:"name" jsonschema:"pattern=^[a-z0-9]([-a-z0-9]*[a-z0-9])?$,maxLength=53"`
	// Folder or archive of the chart, relative to the spec's file, or a registry's oci://registry/name:version.
	Chart string `json:"chart"`
	// Digest of the chart in the registry, sha256:...; what has another one is refused. Needed with oci://.
	Digest string `json:"digest,omitempty" jsonschema:"pattern=^sha256:[0-9a-f]{64}$"`
	// Namespace of the release; it is made where it is missing. Default default.
	Namespace string `json:"namespace,omitempty" jsonschema:"default=default"`
	// Files with values, relative to the spec's file; later ones win.
	ValuesFiles []string `json:"valuesFiles,omitempty"`
	// Values; they win over those of files.
	Values map[string]any `json:"values,omitempty"`
	// Values that are secret: the path of each, such as auth.password, and the environment variable that holds it.
	SecretValues map[string]string `json:"secretValues,omitempty"`
}

func (a *Addons) setDefaults() {
	for i := range a.Manifests {
		setElementDefaults(&a.Manifests[i])
	}
	for i := range a.Charts {
		setElementDefaults(&a.Charts[i])
	}
}

// checkAddons: names are of one add-on each, and charts of a registry are pinned.
func (v *validator) checkAddons() {
	a := v.c.Spec.Addons
	names := v.distinct()
	for i, m := range a.Manifests {
		path := at("addons", "manifests").Index(i)
		names.add(m.Name, path.Child("name"), "add-on name %s")
		v.checkNamespace(path.Child("namespace"), m.Namespace)
	}
	for i, c := range a.Charts {
		path := at("addons", "charts").Index(i)
		names.add(c.Name, path.Child("name"), "add-on name %s")
		v.checkNamespace(path.Child("namespace"), c.Namespace)
		if strings.HasPrefix(c.Chart, "oci://") && c.Digest == "" {
			v.add(path.Child("chart"), "is required for an OCI chart, because tags are mutable", "add digest: sha256:..., which helm pull prints")
		}
		for value, variable := range c.SecretValues {
			if !variableName.MatchString(variable) {
				v.add(path.Child("secretValues").Key(value), "is not the name of an environment variable", "specify the variable's name, not its value")
			}
		}
	}
	v.checkDNSZones(at("addons", "dns", "zones"), a.DNS.Zones)
}

// variableName is that of an environment variable (POSIX.1-2017, 3.235).
var variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

func (v *validator) checkNamespace(path *field.Path, name string) {
	for _, problem := range content.IsDNS1123Label(name) {
		v.add(path, problem, "")
	}
}

func (v *validator) checkDNSZones(path *field.Path, zones map[string][]string) {
	for zone, servers := range zones {
		if problems := content.IsDNS1123Subdomain(strings.ToLower(zone)); len(problems) > 0 {
			v.add(path.Key(zone), fmt.Sprintf("%q is not a DNS name", zone), "")
		}
		if own := v.c.Spec.Network.ClusterDomain; strings.HasSuffix("."+strings.ToLower(zone), "."+own) {
			v.add(path.Key(zone), "is inside the cluster domain", remedy.Textf("use a zone outside %s", own))
		}
		if len(servers) == 0 {
			v.add(path.Key(zone), "must list at least one server", "")
		}
		v.checkServers(path.Key(zone), servers)
	}
}

// EnforcesPolicies reports whether NetworkPolicies block beside a pod network that only connects. It takes nft, which hosts
// have where it serves their services.
func (n Network) EnforcesPolicies() bool {
	return n.NetworkPolicies == "enforce" || n.NetworkPolicies == "" && n.KubeProxy == "nftables"
}
