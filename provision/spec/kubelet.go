package spec

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"

	"clusterctl/provision/remedy"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/apimachinery/pkg/util/validation/field"
	kubeletv1 "k8s.io/kubelet/config/v1beta1"
	strictjson "sigs.k8s.io/json"
)

// KubeletLayers are partial KubeletConfigurations. Later layers override earlier ones.
type KubeletLayers []map[string]any

// KubeletLayers returns the layers of a worker pool, or of the control plane if pool is empty.
func (c *Cluster) KubeletLayers(pool string) KubeletLayers {
	layers := KubeletLayers{c.Spec.Kubernetes.KubeletConfig}
	if pool == "" {
		return append(layers, c.Spec.ControlPlane.KubeletConfig)
	}
	for _, p := range c.Spec.Workers {
		if p.Name == pool {
			layers = append(layers, p.KubeletConfig)
		}
	}
	return layers
}

// Sets reports whether any layer has the field.
func (l KubeletLayers) Sets(name string) bool {
	return slices.ContainsFunc(l, func(layer map[string]any) bool { _, ok := layer[name]; return ok })
}

// Over applies the layers to a configuration as JSON merge patches (RFC 7386).
func (l KubeletLayers) Over(config kubeletv1.KubeletConfiguration) (kubeletv1.KubeletConfiguration, error) {
	for _, layer := range l {
		if len(layer) == 0 {
			continue
		}
		base, err := json.Marshal(config)
		if err != nil {
			return config, err
		}
		patch, err := json.Marshal(layer)
		if err != nil {
			return config, err
		}
		merged, err := jsonpatch.MergePatch(base, patch)
		if err != nil {
			return config, err
		}
		config = kubeletv1.KubeletConfiguration{}
		unknown, err := strictjson.UnmarshalStrict(merged, &config)
		if err := errors.Join(append(unknown, err)...); err != nil {
			return config, err
		}
	}
	return config, nil
}

// PodAddresses returns how many pods fit into a node's range. It is unlimited with a custom CNI, which may allocate
// addresses in its own way.
func (c *Cluster) PodAddresses() int {
	const reserved = 3 // network, gateway and broadcast
	n, most := c.Spec.Network, math.MaxInt32
	for _, pods := range n.PodCIDRs() {
		if bits := pods.Addr().BitLen() - n.NodeMaskOf(pods); n.CNI != "none" && n.CNI != "calico" && bits >= 2 && bits <= 30 {
			most = min(most, 1<<bits-reserved)
		}
	}
	return most
}

func (v *validator) checkKubeletConfigs() {
	cluster := v.c.Spec.Kubernetes.KubeletConfig
	if !v.checkKubeletLayer(at("kubernetes", "kubeletConfig"), nil, cluster) {
		cluster = nil // Its problems are reported once.
	}
	v.checkKubeletLayer(at("controlPlane", "kubeletConfig"), cluster, v.c.Spec.ControlPlane.KubeletConfig)
	for i, pool := range v.c.Spec.Workers {
		v.checkKubeletLayer(at("workers").Index(i).Child("kubeletConfig"), cluster, pool.KubeletConfig)
	}
}

// checkKubeletLayer reports whether a layer is valid on top of the one below it.
func (v *validator) checkKubeletLayer(path *field.Path, below, layer map[string]any) bool {
	if len(layer) == 0 {
		return true
	}
	before := len(v.problems)
	valid := map[string]any{}
	known := kubeletFields()
	for _, name := range slices.Sorted(maps.Keys(layer)) {
		p, flag := path.Child(name), kubeletFlag(name)
		_, err := KubeletLayers{{name: layer[name]}}.Over(kubeletv1.KubeletConfiguration{})
		mismatch, mistyped := errors.AsType[*json.UnmarshalTypeError](err)
		_, hasFlag := v.c.Spec.Kubernetes.KubeletArgs[flag]
		switch rule, managed := owner(Kubelet, flag); {
		case !slices.Contains(known, name):
			v.add(p, "unknown field of KubeletConfiguration", suggestValue(name, known))
		case managed:
			v.add(p, "clusterctl manages this field"+rule.reason(), rule.Instead)
		case mistyped:
			v.add(p, fmt.Sprintf("contains a value of the wrong type: expected %s, found %s", mismatch.Type, mismatch.Value), nil)
		case err != nil:
			v.add(p, "invalid value: "+strings.ReplaceAll(err.Error(), "\n", ", "), nil)
		case hasFlag && name != "featureGates": // The kubelet merges feature gates.
			v.add(p, "is overridden by "+v.where(at("kubernetes", "kubeletArgs").Key(flag)), remedy.Do("remove one of them"))
		default:
			valid[name] = layer[name]
		}
	}
	layers := KubeletLayers{below, valid}
	if config, err := layers.Over(kubeletv1.KubeletConfiguration{}); err != nil {
		v.add(path, err.Error(), nil)
	} else {
		v.checkKubeletValues(path, layers, config)
	}
	return len(v.problems) == before
}

func kubeletFields() []string {
	var out []string
	for _, f := range reflect.VisibleFields(reflect.TypeFor[kubeletv1.KubeletConfiguration]()) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" {
			out = append(out, name)
		}
	}
	return out
}

// KubeletField returns the configuration field that sets the same as a flag, or "".
func KubeletField(flag string) string { return kubeletFieldsByFlag()[flag] }

var kubeletFieldsByFlag = sync.OnceValue(func() map[string]string {
	out := map[string]string{}
	for _, name := range kubeletFields() {
		out[kubeletFlag(name)] = name
	}
	// These flags set one part of a field, or have another name.
	maps.Copy(out, map[string]string{
		"authentication-token-webhook": "authentication", "client-ca-file": "authentication", "pod-manifest-path": "staticPodPath",
	})
	return out
})

// kubeletFlag returns the flag that sets the same as a configuration field.
func kubeletFlag(name string) string {
	irregular := map[string]string{
		"authentication": "anonymous-auth", "authorization": "authorization-mode", "serverTLSBootstrap": "rotate-server-certificates",
		"staticPodURL": "static-pod-path", "reservedSystemCPUs": "reserved-cpus", "podPidsLimit": "pod-max-pids",
		"imageGCHighThresholdPercent": "image-gc-high-threshold", "imageGCLowThresholdPercent": "image-gc-low-threshold",
		"eventRecordQPS": "event-qps", "registryPullQPS": "registry-qps", "kubeAPIQPS": "kube-api-qps",
	}
	if flag, ok := irregular[name]; ok {
		return flag
	}
	return strings.ToLower(wordBoundary.ReplaceAllString(name, "$1$3-$2$4"))
}

var wordBoundary = regexp.MustCompile(`([a-z])([A-Z])|([A-Z])([A-Z][a-z])`)
