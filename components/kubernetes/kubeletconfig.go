package kubernetes

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"
	kubeletv1 "k8s.io/kubelet/config/v1beta1"
	"k8s.io/utils/ptr"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/components/hostconfig"
)

// mergedKubeletConfiguration applies the spec's kubeletConfig to the defaults. A default never contradicts a field that the spec sets.
func mergedKubeletConfiguration(n components.Node) (kubeletv1.KubeletConfiguration, error) {
	layers := n.Spec.KubeletLayers(n.Host.Pool)
	config, err := layers.Over(kubeletConfiguration(n))
	if err != nil {
		return config, fmt.Errorf("cannot merge kubeletConfig: %w", err)
	}
	if layers.Sets("evictionHard") && !layers.Sets("mergeDefaultEvictionSettings") {
		config.MergeDefaultEvictionSettings = new(true)
	}
	if ptr.Deref(config.SerializeImagePulls, true) && !layers.Sets("maxParallelImagePulls") {
		config.MaxParallelImagePulls = nil
	}
	if len(hostconfig.Layers(n.Spec, n.Host).StaticPods()) > 0 {
		config.StaticPodPath = hostconfig.StaticPodDir
	}
	if n.Reversible { // The static pods keep running from where they are.
		config.StaticPodPath = adoption.ManifestDir
	}
	defaultShutdown(n, layers, &config)
	return config, nil
}

// KubeletConfiguration returns the content of a node's kubelet configuration file.
func KubeletConfiguration(n components.Node) (kubeletv1.KubeletConfiguration, error) {
	return mergedKubeletConfiguration(n)
}

// pinningArgs repeats the CPU and memory manager settings of kubeletConfig as flags. Pinning reads them from the command
// line of the running kubelet to decide whether a change needs a drain.
func pinningArgs(n components.Node) map[string]string {
	if layers := n.Spec.KubeletLayers(n.Host.Pool); !slices.ContainsFunc(layers, func(l map[string]any) bool { return len(l) > 0 }) {
		return nil
	}
	c, err := mergedKubeletConfiguration(n)
	if err != nil { // Kubelet.Resources reports it.
		return nil
	}
	var memory []string
	for _, r := range c.ReservedMemory {
		limits := labels.Set{}
		for name, quantity := range r.Limits {
			limits[string(name)] = quantity.String()
		}
		memory = append(memory, fmt.Sprintf("%d:%s", r.NumaNode, limits))
	}
	args := map[string]string{
		"cpu-manager-policy": c.CPUManagerPolicy, "cpu-manager-policy-options": labels.Set(c.CPUManagerPolicyOptions).String(),
		"memory-manager-policy": c.MemoryManagerPolicy, "reserved-cpus": c.ReservedSystemCPUs, "reserved-memory": strings.Join(memory, ";"),
		"kube-reserved": labels.Set(c.KubeReserved).String(), "system-reserved": labels.Set(c.SystemReserved).String(),
		"topology-manager-policy": c.TopologyManagerPolicy, "topology-manager-policy-options": labels.Set(c.TopologyManagerPolicyOptions).String(),
	}
	maps.DeleteFunc(args, func(_, value string) bool { return value == "" })
	if Pinning(components.Flags(args, n.Spec.Spec.Kubernetes.KubeletArgs)) == "" {
		return nil
	}
	return args
}
