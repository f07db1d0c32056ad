package kubernetes

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	componentbasev1 "k8s.io/component-base/config/v1alpha1"
	proxyv1 "k8s.io/kube-proxy/config/v1alpha1"
	"k8s.io/utils/ptr"

	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/pki"
	"clusterctl/provision/spec"
)

// Proxy serves Services on every host, unless the spec says none.
type Proxy struct{}

// Name is the unit's name without suffix.
func (Proxy) Name() string { return "kube-proxy" }

const (
	proxyConf   = components.KubernetesDir + "/kube-proxy.conf"
	proxyConfig = components.KubernetesDir + "/kube-proxy-config.yaml"
	// ProxyTable and ProxyTable6 hold its rules in mode nftables.
	ProxyTable, ProxyTable6 = "ip kube-proxy", "ip6 kube-proxy"
)

// Resources gives kubeconfig, configuration and the unit.
func (c Proxy) Resources(n components.Node) ([]resource.Resource, error) {
	if !components.ServicesOf(n.Spec.Spec.Network).Proxied {
		return nil, nil
	}
	login, err := n.Login(pki.KubeProxy, components.BalancedAPI(), proxyConf)
	if err != nil {
		return nil, err
	}
	settings, own, err := ProxySettings(n)
	if err != nil {
		return nil, err
	}
	config, err := n.YAML(proxyConfig, settings)
	if err != nil {
		return nil, err
	}
	reads := append(login, config)
	unit, err := service(n, c.Name(), "exec", components.Flags(own, nil), []string{"clusterctl-balancer.service"}, reads)
	return append(reads, unit...), err
}

// ProxySettings returns kube-proxy's configuration and flags on a node.
func ProxySettings(n components.Node) (proxyv1.KubeProxyConfiguration, map[string]string, error) {
	settings := proxyConfiguration(n)
	own := map[string]string{"config": proxyConfig, "hostname-override": n.Host.Name}
	for name, value := range n.Spec.Spec.Kubernetes.KubeProxyArgs {
		path, inFile := spec.KubeProxyField(name, n.Spec.Spec.Network.KubeProxy)
		if !inFile {
			own[name] = value
			continue
		}
		if err := setField(&settings, path, value); err != nil {
			return settings, nil, fmt.Errorf("spec.kubernetes.kubeProxyArgs: %s: %q: %w", name, value, err)
		}
	}
	return settings, own, nil
}

func proxyConfiguration(n components.Node) proxyv1.KubeProxyConfiguration {
	net := n.Spec.Spec.Network
	cfg := proxyv1.KubeProxyConfiguration{
		TypeMeta:           metav1.TypeMeta{APIVersion: "kubeproxy.config.k8s.io/v1alpha1", Kind: "KubeProxyConfiguration"},
		ClientConnection:   componentbasev1.ClientConnectionConfiguration{Kubeconfig: proxyConf},
		Mode:               proxyv1.ProxyMode(net.KubeProxy),
		ClusterCIDR:        net.PodCIDR,
		HealthzBindAddress: components.HostPort(wildcard(n), components.KubeProxyHealthPort),
		MetricsBindAddress: components.HostPort("127.0.0.1", components.KubeProxyMetricsPort),
	}
	if net.ExposeKubeProxyMetrics {
		cfg.MetricsBindAddress = components.HostPort(wildcard(n), components.KubeProxyMetricsPort)
	}
	// IPVS puts load balancer addresses on every node, and only MetalLB may answer ARP for them.
	cfg.IPVS.StrictARP = net.KubeProxy == "ipvs" && n.Spec.Spec.Addons.LoadBalancer != nil
	if n.Facts.Container {
		// A container shares the machine's connection table and may not resize it.
		cfg.Conntrack.MaxPerCore = ptr.To[int32](0)
		cfg.Conntrack.TCPEstablishedTimeout = &metav1.Duration{Duration: 0 * time.Second}
		cfg.Conntrack.TCPCloseWaitTimeout = &metav1.Duration{}
	}
	return cfg
}

// setField writes an argument's value into the field of a configuration that has the path, as whatever the field is:
// text, a number or a truth value, a list, or names that are on or off.
func setField(config any, path, value string) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	list, err := json.Marshal(strings.Split(value, ","))
	if err != nil {
		return err
	}
	pairs := `{"` + strings.NewReplacer("=", `":`, ",", `,"`).Replace(value) + `}`
	var why error
	for _, as := range []string{string(text), value, string(list), pairs} {
		if !json.Valid([]byte(as)) {
			continue
		}
		for _, name := range slices.Backward(strings.Split(path, ".")) {
			as = `{"` + name + `":` + as + `}`
		}
		err := json.Unmarshal([]byte(as), config)
		if err == nil {
			return nil
		}
		if why == nil {
			why = err
		}
	}
	return why
}
