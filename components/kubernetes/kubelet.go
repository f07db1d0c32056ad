package kubernetes

import (
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kubeletv1 "k8s.io/kubelet/config/v1beta1"
	"k8s.io/utils/ptr"

	"clusterctl/components"
	"clusterctl/components/containerd"
	"clusterctl/components/resource"
	"clusterctl/pki"
)

// Kubelet runs pods on every host.
type Kubelet struct{}

// Name is the unit's name without suffix.
func (Kubelet) Name() string { return "kubelet" }

const (
	kubeletConf   = components.KubernetesDir + "/kubelet.conf"
	kubeletConfig = components.KubernetesDir + "/kubelet-config.yaml"
)

// Resources gives kubeconfig, configuration, certificate and the unit.
func (c Kubelet) Resources(n components.Node) ([]resource.Resource, error) {
	host := n.Host.Name
	login, err := n.Login(pki.Kubelet, components.BalancedAPI(), kubeletConf)
	if err != nil {
		return nil, err
	}
	serving, err := n.LeafFile(pki.KubeletServing)
	if err != nil {
		return nil, err
	}
	settings, err := mergedKubeletConfiguration(n)
	if err != nil {
		return nil, err
	}
	config, err := n.YAML(kubeletConfig, settings)
	if err != nil {
		return nil, err
	}
	reads := append(login, serving, config, components.Public(host, components.ClusterCAPath, n.Secrets.Trusted(pki.ClusterCA)))
	ecr, err := ecrResources(n)
	if err != nil {
		return nil, err
	}
	artifactRegistry, err := artifactRegistryResources(n)
	if err != nil {
		return nil, err
	}
	reads = slices.Concat(reads, ecr, artifactRegistry)
	reads = append(reads, shutdownFiles(host, settings)...)
	binary, link, err := program(n, c.Name())
	if err != nil {
		return nil, err
	}
	unit, err := components.Service{
		Name: c.Name(), Description: "Kubernetes kubelet", Type: "notify",
		After:  []string{"network-online.target", "time-sync.target", "containerd.service", "clusterctl-balancer.service"},
		Wants:  []string{"network-online.target", "containerd.service"},
		Before: beforeKubelet(KubeletArgs(n), n.Host.KubeletDir()),
		Args:   append([]string{link.Path}, KubeletArgs(n)...),
		// Pods outlive a restart of the kubelet.
		KillMode: "process", Delegate: true, Limits: n.Facts.SysResource, OOMScore: -999,
	}.On(n).Resources(host, append([]resource.Resource{binary}, reads...)...)
	return append(append([]resource.Resource{binary, link}, reads...), unit...), err
}

// KubeletArgs is the kubelet's argument vector without the program: only what the configuration
// file cannot say.
func KubeletArgs(n components.Node) []string {
	own := map[string]string{
		"config":            kubeletConfig,
		"kubeconfig":        kubeletConf,
		"hostname-override": n.Host.Name,
		"node-ip":           n.Host.AddressList(),
		"root-dir":          n.Host.KubeletDir(),
	}
	if n.Spec.Spec.Provider.CloudControlled() {
		own["cloud-provider"] = "external" // the node begins with a taint, which the cloud controller takes off
	}
	maps.Copy(own, ecrArgs(n))
	maps.Copy(own, artifactRegistryArgs(n))
	if id := n.Host.Place.ProviderID; id != "" {
		own["provider-id"] = id
	}
	maps.Copy(own, pinningArgs(n))
	return components.Flags(own, extraKubeletArgs(n))
}

func kubeletConfiguration(n components.Node) kubeletv1.KubeletConfiguration {
	net := n.Spec.Spec.Network
	services := components.ServicesOf(net)
	cfg := kubeletv1.KubeletConfiguration{
		TypeMeta: metav1.TypeMeta{APIVersion: "kubelet.config.k8s.io/v1beta1", Kind: "KubeletConfiguration"},
		Authentication: kubeletv1.KubeletAuthentication{
			Anonymous: kubeletv1.KubeletAnonymousAuthentication{Enabled: ptr.To(false)},
			Webhook:   kubeletv1.KubeletWebhookAuthentication{Enabled: ptr.To(true), CacheTTL: metav1.Duration{Duration: 2 * time.Minute}},
			X509:      kubeletv1.KubeletX509Authentication{ClientCAFile: components.ClusterCAPath},
		},
		Authorization: kubeletv1.KubeletAuthorization{Mode: kubeletv1.KubeletAuthorizationModeWebhook},
		Address:       wildcard(n),
		ClusterDNS:    nameServers(n),
		ClusterDomain: net.ClusterDomain,
		CgroupDriver:  cgroupDriver(n.Facts), FailCgroupV1: ptr.To(n.Facts.CgroupV2),
		ContainerRuntimeEndpoint: "unix://" + containerd.SocketPath,
		TLSCertFile:              components.Certificates[pki.KubeletServing].Path, TLSPrivateKeyFile: components.Certificates[pki.KubeletServing].Path,
		HealthzBindAddress: "127.0.0.1",
		HealthzPort:        ptr.To[int32](components.KubeletHealthPort),
		TLSCipherSuites:    components.CipherSuites(),
		ReadOnlyPort:       0,
		// Its default, which auditors want to see.
		StreamingConnectionIdleTimeout: metav1.Duration{Duration: 4 * time.Hour},
		PodPidsLimit:                   ptr.To[int64](4096), // one pod with a fork bomb is no dead host
		ResolverConfig:                 ptr.To(n.Facts.ResolvConf),
		SeccompDefault:                 ptr.To(true),
		EventRecordQPS:                 ptr.To[int32](50),
		MaxParallelImagePulls:          ptr.To[int32](4),
		SerializeImagePulls:            ptr.To(false),
		FailSwapOn:                     ptr.To(n.Spec.Spec.Host.Swap == "disable"),
		RegisterWithTaints:             append(RegistrationTaints(n), startupTaints(n)...),
		OOMScoreAdj:                    ptr.To[int32](-999),
		EnforceNodeAllocatable:         []string{"pods"},
		MakeIPTablesUtilChains:         ptr.To(services.Proxied && !services.NFTables),
		NodeLeaseDurationSeconds:       40,
	}
	cfg.SystemReserved, cfg.KubeReserved = reservations(n)
	if n.Facts.Container {
		// The disk is that of the machine around it, and most of what is on it is not the cluster's: a tenth that is free is no
		// reason to evict pods.
		cfg.ImageGCHighThresholdPercent = ptr.To[int32](100)
		least := fmt.Sprintf("%d%%", n.Facts.EvictionPercent())
		cfg.EvictionHard = map[string]string{"memory.available": "100Mi", "nodefs.available": least, "nodefs.inodesFree": least, "imagefs.available": least, "imagefs.inodesFree": least}
	}
	if !n.Facts.SysResource {
		// Without CAP_SYS_RESOURCE scores cannot be lowered, nor limits of the node's own cgroup set.
		cfg.OOMScoreAdj, cfg.EnforceNodeAllocatable = ptr.To[int32](0), []string{"none"}
	}
	return cfg
}

// nameServers are what pods ask, in this order: the cache of their own host, where there is one, is passed by when it does
// not answer.
func nameServers(n components.Node) []string {
	if servers := n.Spec.Spec.Addons.DNS.NameServers; len(servers) > 0 {
		return slices.Clone(servers)
	}
	out := []string{n.Spec.DNSAddress().String()}
	if n.Spec.Spec.Addons.DNS.Cache == "node" {
		out = append([]string{n.Address()}, out...)
	}
	return out
}

func cgroupDriver(f components.HostFacts) string {
	if f.CgroupV2 {
		return "systemd"
	}
	return "cgroupfs"
}

// RegistrationTaints are on the node from its first moment, so that no pod slips in before they
// are applied.
func RegistrationTaints(n components.Node) []corev1.Taint {
	var out []corev1.Taint
	for _, t := range n.Host.Taints {
		out = append(out, corev1.Taint{Key: t.Key, Value: t.Value, Effect: corev1.TaintEffect(t.Effect)})
	}
	if n.IsControlPlane() && !n.Spec.PlanesSchedulable() {
		out = append(out, corev1.Taint{Key: "node-role.kubernetes.io/control-plane", Effect: corev1.TaintEffectNoSchedule})
	}
	return out
}

// NodeLabels are the labels that the node object must carry. The tool sets them, since a kubelet
// may not (NodeRestriction).
func NodeLabels(n components.Node) map[string]string {
	labels := maps.Clone(n.Host.Labels)
	if labels == nil {
		labels = map[string]string{}
	}
	if n.IsControlPlane() {
		addRole(labels, "control-plane")
		// A GCP instance can be in only one load-balanced instance group, and control planes are in that of the API. On AWS,
		// backends get node ports opened in their security group.
		s := n.Spec.Spec
		cloud := s.Provider.GCP != nil || s.Provider.AWS != nil
		if cloud && s.Provider.CloudControlled() && !n.Spec.PlanesSchedulable() {
			labels[corev1.LabelNodeExcludeBalancers] = ""
		}
		return labels
	}
	addRole(labels, "worker")
	labels["clusterctl/pool"] = n.Host.Pool
	return labels
}

// addRole adds a role label. It keeps a value from the spec, because workloads can select it.
func addRole(labels map[string]string, role string) {
	key := "node-role.kubernetes.io/" + role
	if _, ok := labels[key]; !ok {
		labels[key] = ""
	}
}

// placeLabels say where a machine of a cloud is, for nodes where nobody else said so: a cloud controller
// writes the same on AWS when a node registers, and one of the user's has the word on other clouds.
func placeLabels(n components.Node) map[string]string {
	out := map[string]string{}
	if n.Spec.Spec.Provider.ForeignCloudController() != nil {
		return out
	}
	if zone := n.Host.Place.Zone; zone != "" {
		out[corev1.LabelTopologyZone] = zone
	}
	if region := n.Host.Place.Region; region != "" {
		out[corev1.LabelTopologyRegion] = region
	}
	return out
}

// Node is the labels, taints and provider id of the node object.
func Node(n components.Node) resource.Resource {
	taints := RegistrationTaints(n)
	slices.SortFunc(taints, func(a, b corev1.Taint) int {
		if a.Key < b.Key {
			return -1
		}
		return 1
	})
	return resource.Node{Host: n.Host.Name, Labels: NodeLabels(n), Taints: taints, Initial: placeLabels(n), ProviderID: n.Host.Place.ProviderID}
}
