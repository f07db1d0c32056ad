package spec

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"clusterctl/provision/remedy"

	"github.com/hashicorp/go-version"
)

// NetworkChart configures the Helm chart of the cilium and calico presets.
type NetworkChart struct {
	// URL of a repository that mirrors the vendor's charts: https://, http:// or oci://. Default: the vendor's repository.
	Repo string `json:"repo,omitempty"`
	// Exact chart version. Default: the version that this release of clusterctl pins.
	Version string `json:"version,omitempty"`
	// PEM CA certificate that verifies the repository, in addition to the system's CAs. Relative to the spec file.
	CAPath string `json:"caPath,omitempty"`
	// Credentials for the repository. They are read only when the chart is not in the cache.
	Credentials *Credentials `json:"credentials,omitempty"`
	// Values files, relative to the spec file. They take precedence over the values that clusterctl derives.
	ValuesFiles []string `json:"valuesFiles,omitempty" sensitive:"file"`
	// Values that take precedence over valuesFiles.
	Values map[string]any `json:"values,omitempty" sensitive:"text"`
	// Secret values: maps a value path to the environment variable that holds the value.
	SecretValues map[string]string `json:"secretValues,omitempty" sensitive:"secret"`
	// Add-ons to apply before the chart, such as one with CRDs or a Secret that it needs. Their pods are not waited for.
	After []string `json:"after,omitempty"`
}

// The pinned chart versions of the presets.
const (
	CiliumVersion = "1.20.6"
	CalicoVersion = "v3.32.4"
)

// IsPreset reports whether clusterctl installs the CNI from its vendor's chart.
func (n Network) IsPreset() bool { return n.CNI == "cilium" || n.CNI == "calico" }

// RolloutAllNodes is the value of Network.Rollout that replaces all agents at once.
const RolloutAllNodes = "allNodes"

// Agent returns the DaemonSet that connects pods, as namespace/name. It is empty for flannel and for an unknown CNI.
func (n Network) Agent() string {
	switch n.CNI {
	case "cilium":
		return "kube-system/cilium"
	case "calico":
		return "calico-system/calico-node"
	}
	return n.DaemonSet
}

// Charts returns the releases of a preset without their derived values. The last one is named like the CNI.
func (n Network) Charts() []Chart {
	if !n.IsPreset() {
		return nil
	}
	own := *cmp.Or(n.Chart, &NetworkChart{})
	main := Chart{Name: n.CNI, CAPath: own.CAPath, Credentials: own.Credentials,
		ValuesFiles: own.ValuesFiles, Values: own.Values, SecretValues: own.SecretValues, After: own.After}
	if n.CNI == "cilium" {
		main.Chart, main.Namespace = "cilium", "kube-system"
		main.Repo, main.Version = cmp.Or(own.Repo, "https://helm.cilium.io"), cmp.Or(own.Version, CiliumVersion)
		return []Chart{main}
	}
	main.Chart, main.Namespace, main.PodSecurity = "tigera-operator", "tigera-operator", "privileged"
	main.Repo, main.Version = cmp.Or(own.Repo, "https://docs.tigera.io/calico/charts"), cmp.Or(own.Version, CalicoVersion)
	if v, err := version.NewVersion(main.Version); err == nil && v.Core().LessThan(version.Must(version.NewVersion("3.32"))) {
		return []Chart{main} // The operator's chart contains the CRDs.
	}
	crds := Chart{Name: "calico-crds", Chart: "crd.projectcalico.org.v1", Repo: main.Repo, Version: main.Version,
		CAPath: own.CAPath, Credentials: own.Credentials, Namespace: main.Namespace, PodSecurity: main.PodSecurity}
	main.After = append(slices.Clone(main.After), crds.Name)
	return []Chart{crds, main}
}

// AllAddons returns spec.addons with the charts of the CNI preset.
func (c *Cluster) AllAddons() Addons {
	out := c.Spec.Addons
	out.Charts = slices.Concat(c.Spec.Network.Charts(), out.Charts)
	return out
}

// SchedulableNodes returns the number of control planes and untainted workers.
func (c *Cluster) SchedulableNodes() int {
	count := c.nodeCount()
	for _, pool := range c.Spec.Workers {
		if len(pool.Taints) > 0 {
			count -= max(pool.Replicas, 0) + len(pool.Hosts)
		}
	}
	return count
}

// presetRegistry has the images of both presets.
const presetRegistry = "quay.io"

// mayNameImages reports whether the user's chart values may select images from another registry.
func (n Network) mayNameImages() bool {
	return n.Chart != nil && (len(n.Chart.ValuesFiles) > 0 || n.Chart.Values["image"] != nil || n.Chart.Values["tigeraOperator"] != nil)
}

// checkCNI checks the fields for a CNI other than flannel.
func (v *validator) checkCNI() {
	n := v.c.Spec.Network
	if len(n.Ports) > 0 && n.CNI == "flannel" {
		v.add(at("network", "ports"), "does not apply to flannel, whose port is opened automatically", nil)
	}
	for i, text := range n.Ports {
		if _, err := ParsePorts(text); err != nil {
			v.add(at("network", "ports").Index(i), err.Error(), remedy.Do("use a value such as udp/4789"))
		}
	}
	if n.CNI == "calico" && n.KubeProxy == "none" {
		v.add(at("network", "kubeProxy"), "cannot be none with the calico preset, which does not configure the eBPF data plane", nil)
	}
	if n.IsPreset() && n.NetworkPolicies == "ignore" {
		v.add(at("network", "networkPolicies"), fmt.Sprintf("cannot be ignore, because %s enforces NetworkPolicies", n.CNI), nil)
	}
	if n.IsPreset() && !n.mayNameImages() && v.c.cannotPullFrom(presetRegistry) {
		v.add(at("network", "cni"), fmt.Sprintf("%s needs images from %s, which hosts cannot reach with network.nat: none", n.CNI, presetRegistry),
			remedy.Do("add a mirror of quay.io to spec.registries, or set spec.host.imageProxy"))
	}
	if n.Chart == nil {
		return
	}
	path, charts := at("network", "chart"), n.Charts()
	if len(charts) == 0 {
		v.add(path, "applies only to cilium and calico, but the CNI is "+n.CNI, nil)
		return
	}
	v.checkChartSource(path, charts[len(charts)-1])
	for _, value := range slices.Sorted(maps.Keys(n.Chart.SecretValues)) {
		v.checkSecretValue(path, value, n.Chart.SecretValues[value])
	}
}
