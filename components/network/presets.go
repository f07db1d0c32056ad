package network

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/components"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// Values are the values of a Helm chart.
type Values = map[string]any

// setting is one derived value of a preset.
type setting struct {
	path  string // with dots between its keys
	value any
	// field is the part of the spec that determines the value. If it is empty, users may override the value.
	field string
	also  []any // other values that agree with the field
}

// ValueError reports a chart value that contradicts the spec.
type ValueError struct {
	Path   string // within the values
	Reason string
}

// Field returns the path of the value in the spec.
func (e *ValueError) Field() string { return "spec.network.chart.values." + e.Path }

func (e *ValueError) Error() string { return e.Field() + ": " + e.Reason }

// PresetValues returns the values that a preset derives from the spec, with the user's values on top.
func PresetValues(c *spec.Cluster, own Values) (Values, error) {
	settings, check := ciliumSettings(c), func(*spec.Cluster, Values) error { return nil }
	if c.Spec.Network.CNI == "calico" {
		settings, check = calicoSettings(c, own), checkCalicoPools
	}
	settings = append(settings, cloudSettings(c.Spec)...)
	derived := Values{}
	for _, s := range settings {
		nested := s.value
		for _, key := range slices.Backward(strings.Split(s.path, ".")) {
			nested = Values{key: nested}
		}
		derived = loader.MergeMaps(derived, nested.(Values))
	}
	out := loader.MergeMaps(derived, own)
	for _, s := range settings {
		if err := s.check(out); err != nil {
			return nil, err
		}
	}
	return out, check(c, out)
}

// check returns an error if values override a setting that the spec determines. The error does not quote the user's value.
func (s setting) check(values Values) error {
	have, _, _ := unstructured.NestedFieldNoCopy(values, strings.Split(s.path, ".")...)
	allowed := []string{text(s.value)}
	for _, value := range s.also {
		allowed = append(allowed, text(value))
	}
	if s.field == "" || slices.Contains(allowed, text(have)) {
		return nil
	}
	return contradiction(s.path, fmt.Sprintf("contradicts spec.%s, which requires %s", s.field, strings.Join(allowed, " or ")))
}

func contradiction(path, reason string) error {
	return &ValueError{path, fmt.Sprintf("%s; %s", reason, remedy.Do("remove the value from the chart's values and valuesFiles, or change the spec"))}
}

// text formats a value as a template would, so that true equals "true".
func text(value any) string {
	if s, ok := value.(string); ok {
		return s
	}
	out, _ := json.Marshal(value) // values come from JSON
	return string(out)
}

// encapsulationField returns the field that rules out native routing: AWS and GCP drop packets with pod addresses.
func encapsulationField(c *spec.Cluster) string {
	switch p := c.Spec.Provider; {
	case p.AWS != nil:
		return "provider.aws"
	case p.GCP != nil:
		return "provider.gcp"
	}
	return ""
}

// family names the address family of a range as Cilium's values do.
func family(pods netip.Prefix) string {
	if pods.Addr().Is6() {
		return "IPv6"
	}
	return "IPv4"
}

func ciliumSettings(c *spec.Cluster) []setting {
	n := c.Spec.Network
	proxied := components.ServicesOf(n).Proxied
	underlay, overhead := "ipv4", 50
	if c.IsIPv6() {
		underlay, overhead = "ipv6", 70
	}
	out := []setting{
		{path: "agent", value: true, field: "network.cni"},
		{path: "name", value: "cilium", field: "network.cni"},
		{path: "namespaceOverride", value: "", field: "network.cni", also: []any{"kube-system"}},
		{path: "cni.binPath", value: components.CNIBinDir, field: "network.cni"},
		{path: "cni.confPath", value: components.CNIConfDir, field: "network.cni"},
		{path: "k8sServiceHost", value: "127.0.0.1"},
		{path: "k8sServicePort", value: components.BalancerPort},
		{path: "kubeProxyReplacement", value: !proxied, field: "network.kubeProxy"},
		{path: "ipam.mode", value: "kubernetes", field: "network.podCIDR", also: []any{"cluster-pool"}},
		{path: "ipv4.enabled", value: n.HasIPv4(), field: "network.podCIDR"},
		{path: "ipv6.enabled", value: n.HasIPv6(), field: "network.podCIDR"},
		{path: "routingMode", value: "tunnel", field: encapsulationField(c)},
		{path: "tunnelProtocol", value: "vxlan"},
		{path: "tunnelPort", value: vxlanPort(n), field: "network.vxlanPort"},
		{path: "underlayProtocol", value: underlay},
		{path: "hubble.peerService.clusterDomain", value: n.ClusterDomain, field: "network.clusterDomain"},
		{path: "operator.replicas", value: min(2, c.SchedulableNodes())},
		// Without these, a changed value reaches only the ConfigMap.
		{path: "rollOutCiliumPods", value: true},
		{path: "operator.rollOutPods", value: true},
		{path: "envoy.rollOutPods", value: true},
	}
	for _, pods := range n.PodCIDRs() {
		pool := "ipam.operator.clusterPool" + family(pods)
		out = append(out,
			setting{path: pool + "PodCIDRList", value: []string{pods.String()}, field: "network.podCIDR", also: []any{pods.String()}},
			setting{path: pool + "MaskSize", value: n.NodeMaskOf(pods)})
	}
	if !c.HubbleRenewalPending { // Helm's own certificates expire after a year.
		out = append(out, setting{path: "hubble.tls.auto.method", value: "cronJob"})
	}
	if proxied { // Cilium implements hostPort only as part of its kube-proxy replacement.
		out = append(out, setting{path: "cni.chainingMode", value: "portmap"})
	}
	if n.MTU > 0 { // Cilium takes the MTU of the underlying network.
		out = append(out, setting{path: "MTU", value: n.MTU + overhead, field: "network.mtu"})
	}
	return out
}

const calicoNetwork = "installation.calicoNetwork."

func calicoSettings(c *spec.Cluster, own Values) []setting {
	n := c.Spec.Network
	dataplane := setting{path: calicoNetwork + "linuxDataplane", value: "Iptables", field: "network.kubeProxy"}
	out := []setting{
		{path: "installation.enabled", value: true, field: "network.cni"},
		{path: "installation.controlPlaneReplicas", value: min(2, c.SchedulableNodes())},
		{path: "installation.flexVolumePath", value: "None"},
		{path: calicoNetwork + "bgp", value: "Disabled"},
		{path: "goldmane.enabled", value: false},
		{path: "whisker.enabled", value: false},
	}
	if components.ServicesOf(n).NFTables {
		dataplane.value = "Nftables"
	}
	var pools []any
	for _, cidr := range n.PodCIDRs() {
		pools = append(pools, Values{"cidr": cidr.String(), "encapsulation": "VXLAN", "natOutgoing": "Enabled"})
		detection := calicoNetwork + "nodeAddressAutodetection" + strings.ToUpper(strings.TrimPrefix(family(cidr), "IP"))
		if _, set, _ := unstructured.NestedFieldNoCopy(own, strings.Split(detection, ".")...); !set { // The operator accepts only one method.
			out = append(out, setting{path: detection + ".kubernetes", value: "NodeInternalIP"})
		}
	}
	if n.MTU > 0 {
		out = append(out, setting{path: calicoNetwork + "mtu", value: n.MTU, field: "network.mtu"})
	}
	if n.VXLANPort > 0 {
		out = append(out, setting{path: "defaultFelixConfiguration.enabled", value: true, field: "network.vxlanPort"})
	}
	return append(out, dataplane, setting{path: calicoNetwork + "ipPools", value: pools},
		setting{path: "defaultFelixConfiguration.vxlanPort", value: vxlanPort(n), field: "network.vxlanPort"})
}

// checkCalicoPools checks that the IP pools lie within the pod ranges, and that each range has a pool.
func checkCalicoPools(c *spec.Cluster, values Values) error {
	const path = calicoNetwork + "ipPools"
	field, _, _ := unstructured.NestedFieldNoCopy(values, strings.Split(path, ".")...)
	pools, _ := field.([]any)
	ranges := c.Spec.Network.PodCIDRs()
	unused := slices.Clone(ranges)
	for i, item := range pools {
		pool, _ := item.(Values)
		if uses := text(pool["allowedUses"]); uses == `["LoadBalancer"]` {
			continue
		}
		cidr, err := netip.ParsePrefix(text(pool["cidr"]))
		contains := func(r netip.Prefix) bool { return r.Bits() <= cidr.Bits() && r.Contains(cidr.Addr()) }
		if err != nil || !slices.ContainsFunc(ranges, contains) {
			return contradiction(fmt.Sprintf("%s[%d].cidr", path, i), "must be within spec.network.podCIDR "+c.Spec.Network.PodCIDR)
		}
		if cloud := encapsulationField(c); cloud != "" && pool["encapsulation"] != "VXLAN" {
			return contradiction(fmt.Sprintf("%s[%d].encapsulation", path, i), "contradicts spec."+cloud+", which requires VXLAN")
		}
		unused = slices.DeleteFunc(unused, contains)
	}
	if len(unused) > 0 {
		return contradiction(path, fmt.Sprintf("has no pool for %s of spec.network.podCIDR", unused[0]))
	}
	return nil
}

// localAPIConflicts reports an API endpoint on the node itself that not every node serves.
func localAPIConflicts(c *spec.Cluster, host, port string) []*ValueError {
	address, _ := netip.ParseAddr(host) // A name is not a loopback address.
	local := host == "localhost" || address.IsLoopback()
	served := port == text(components.BalancerPort) || port == text(components.APIServerPort) && len(c.Spec.Workers) == 0
	if !local || served {
		return nil
	}
	return []*ValueError{{"k8sServicePort", fmt.Sprintf("is not the port of the nodes' API load balancer, which is %d; %s", components.BalancerPort,
		remedy.Do("remove k8sServiceHost and k8sServicePort from the values"))}}
}

// Conflicts returns the values of a preset that its operator or agent rejects together. Earlier releases accepted them.
func Conflicts(c *spec.Cluster, values Values) (out []*ValueError) {
	value := func(path string) any {
		found, _, _ := unstructured.NestedFieldNoCopy(values, strings.Split(path, ".")...)
		return found
	}
	if c.Spec.Network.CNI == "cilium" {
		for _, feature := range []string{"gatewayAPI.enabled", "ingressController.enabled"} {
			if text(value(feature)) == "true" && text(value("kubeProxyReplacement")) != "true" {
				out = append(out, &ValueError{feature, "needs Cilium's replacement for kube-proxy, which requires spec.network.kubeProxy: none"})
			}
		}
		return append(out, localAPIConflicts(c, text(value("k8sServiceHost")), text(value("k8sServicePort")))...)
	}
	if value(calicoNetwork+"bgp") != "Disabled" || value(calicoNetwork+"clusterRoutingMode") != nil {
		return nil
	}
	pools, _ := value(calicoNetwork + "ipPools").([]any)
	for i, item := range pools {
		pool, _ := item.(Values)
		mode, _ := pool["encapsulation"].(string)
		if text(pool["allowedUses"]) != `["LoadBalancer"]` && (strings.HasPrefix(mode, "IPIP") || mode == "" && !strings.Contains(text(pool["cidr"]), ":")) {
			out = append(out, &ValueError{fmt.Sprintf("%sipPools[%d].encapsulation", calicoNetwork, i),
				"is IPIP, Calico's default, which needs BGP; the pool must have encapsulation: VXLAN, or the network must have bgp: Enabled"})
		}
	}
	return out
}
