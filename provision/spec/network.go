package spec

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"clusterctl/provision/remedy"
)

// Limits of the service range, as host bits: kube-apiserver refuses more than 20
// (cmd/kube-apiserver/app/options/validation.go), and the DNS address needs 4.
const (
	maxServiceBits = 20
	minServiceBits = 4
)

// maxNodeBits is the most bits that a node's mask may add to the pod range, the limit of
// kube-controller-manager's allocator (pkg/controller/nodeipam/ipam/cidrset).
const maxNodeBits = 16

// checkNetwork checks each range for itself, the node mask, and the DNS settings.
func (v *validator) checkNetwork() {
	n := v.c.Spec.Network
	for _, pods := range v.checkRanges(at("network", "podCIDR"), n.PodCIDR) {
		v.checkNodeMask(pods)
	}
	for _, services := range v.checkRanges(at("network", "serviceCIDR"), n.ServiceCIDR) {
		v.checkServiceSize(services)
	}
	if l := v.c.Spec.Provider.Local; l != nil {
		for _, subnet := range v.checkRanges(at("provider", "local", "subnet"), l.Subnet) {
			v.checkSubnetSize(subnet)
		}
	}
	if n.DaemonSet != "" && n.CNI != "none" {
		v.add(at("network", "daemonSet"), "applies only to a custom CNI, but the CNI is "+n.CNI, remedy.Do("remove this field, or set spec.network.cni: none"))
	}
	if n.DaemonSet != "" && strings.Count(n.DaemonSet, "/") != 1 {
		v.add(at("network", "daemonSet"), fmt.Sprintf("must be a namespace and a name, such as kube-system/cilium, got %q", n.DaemonSet), nil)
	}
	if n.Rollout != "" && n.Agent() == "" {
		v.add(at("network", "rollout"), "applies only to a CNI with a DaemonSet", remedy.Do("remove this field"))
	}
	if n.MTU > 0 && n.CNI == "none" {
		v.add(at("network", "mtu"), "is not valid with cni: none", remedy.Do("configure the MTU in your CNI"))
	}
	if n.VXLANPort > 0 && n.CNI == "none" {
		v.add(at("network", "vxlanPort"), "is not valid with cni: none", remedy.Do("configure the port in your CNI"))
	}
	if n.VXLANPort == 7946 {
		v.add(at("network", "vxlanPort"), "must not be 7946, which MetalLB uses", nil)
	}
	if n.MTU > 0 && n.MTU < 1280 && n.HasIPv6() {
		v.add(at("network", "mtu"), "must be at least 1280 with IPv6", nil)
	}
	v.checkTunnelPeers()
	v.checkDomain()
	v.checkUpstreams()
	v.checkDNSAddress()
	v.checkNameServers()
}

// checkRange reads an address range; ok is false when it is none. Host bits are refused, because
// whoever wrote them meant something else than what they get.
func (v *validator) checkRange(path *field.Path, text string) (p netip.Prefix, ok bool) {
	if strings.Contains(text, ",") {
		v.add(path, fmt.Sprintf("must be a single CIDR, got %q", text), remedy.Do("keep only one CIDR"))
		return p, false
	}
	p, err := netip.ParsePrefix(text)
	if err != nil {
		var suggestion remedy.Steps
		if a, e := netip.ParseAddr(text); e == nil && a.Zone() == "" {
			suggestion = remedy.Do("add a prefix length, such as %s/16", text)
		}
		v.add(path, fmt.Sprintf("must be a CIDR such as 10.244.0.0/16, got %q", text), suggestion)
		return p, false
	}
	if p.Addr().Is4In6() {
		v.add(path, fmt.Sprintf("must be a plain IPv4 or IPv6 range; %s is an IPv4 range in IPv6 notation", text), nil)
		return p, false
	}
	if p != p.Masked() {
		v.add(path, fmt.Sprintf("%s has host bits set", p), remedy.Do("write %s", p.Masked()))
	}
	return p.Masked(), true
}

func (v *validator) checkServiceSize(p netip.Prefix) {
	path := at("network", "serviceCIDR")
	total := p.Addr().BitLen()
	switch bits := total - p.Bits(); {
	case bits > maxServiceBits:
		v.add(path, fmt.Sprintf("%s is larger than kube-apiserver allows: the prefix must be /%d or longer", p, total-maxServiceBits), nil)
	case bits < minServiceBits:
		v.add(path, fmt.Sprintf("%s is too small: cluster DNS uses the %dth address, so the prefix must be /%d or shorter", p, dnsIndex, total-minServiceBits), nil)
	}
}

// checkNodeMask checks that every node gets its part of the pod range.
func (v *validator) checkNodeMask(pods netip.Prefix) {
	name, mask := "nodeMask", v.c.Spec.Network.NodeMaskOf(pods)
	if v.c.Spec.Network.IsDualStack() && pods.Addr().Is6() {
		name = "nodeMaskIPv6"
	}
	path := at("network", name)
	total := pods.Addr().BitLen()
	switch {
	case mask < pods.Bits():
		v.add(path, fmt.Sprintf("each node's /%d range would be larger than the whole podCIDR %s", mask, pods), nil)
		return
	case mask > total-2:
		v.add(path, fmt.Sprintf("a /%d range per node has no room for pods: %s must be at most %d", mask, name, total-2), nil)
		return
	case mask-pods.Bits() > maxNodeBits:
		v.add(path, fmt.Sprintf("/%d splits podCIDR %s into too many node ranges; kube-controller-manager allows at most %d", mask, pods, 1<<maxNodeBits),
			remedy.Do("set %s to %d or a shorter prefix length", name, pods.Bits()+maxNodeBits))
		return
	}
	blocks, hosts := 1<<(mask-pods.Bits()), v.c.nodeCount()
	if hosts > blocks {
		v.add(at("network", "podCIDR"), fmt.Sprintf("%s with %s %d has room for only %s, but the spec has %s",
			pods, name, mask, english.Plural(blocks, "node", ""), english.Plural(hosts, "node", "")), remedy.Do("use a larger podCIDR, or increase %s", name))
	}
}

// checkSubnetSize checks that hosts, bridge, network and broadcast address fit.
func (v *validator) checkSubnetSize(p netip.Prefix) {
	const others = 3
	bits := p.Addr().BitLen() - p.Bits()
	if hosts := v.c.hostCount(); bits < 31 && 1<<bits < hosts+others {
		enough := bits
		for 1<<enough < hosts+others {
			enough++
		}
		v.add(at("provider", "local", "subnet"), fmt.Sprintf("%s is too small: it has %d addresses, but %d are needed (%s and 3 reserved addresses)",
			p, 1<<bits, hosts+others, english.Plural(hosts, "host", "")), remedy.Do("use a larger subnet, such as a /%d", p.Addr().BitLen()-enough))
	}
}

func (v *validator) checkDomain() {
	path, domain := at("network", "clusterDomain"), v.c.Spec.Network.ClusterDomain
	if len(content.IsDNS1123Subdomain(domain)) == 0 {
		return
	}
	var suggestion remedy.Steps
	if fixed := strings.ToLower(strings.Trim(domain, ".")); len(content.IsDNS1123Subdomain(fixed)) == 0 {
		suggestion = remedy.Do("write %s", fixed)
	}
	v.add(path, fmt.Sprintf("must be a DNS name such as cluster.local, got %q", domain), suggestion)
}

// maxUpstreams is how many servers CoreDNS' forward plugin takes.
const maxUpstreams = 15

// checkUpstreams keeps out servers that lead cluster DNS back to itself.
func (v *validator) checkUpstreams() {
	v.checkServers(at("network", "upstreamDNS"), v.c.Spec.Network.UpstreamDNS)
	for _, path := range []*field.Path{at("network", "upstreamDNS"), at("addons", "dns", "zones")} {
		if v.c.Spec.Addons.DNS.Server == "none" && v.isSet(path) {
			v.add(path, "configures clusterctl's CoreDNS, but spec.addons.dns.server is none", remedy.Do("remove one of them"))
		}
	}
}

// checkServers checks name servers that cluster DNS asks.
func (v *validator) checkServers(list *field.Path, servers []string) {
	for i, text := range servers {
		path := list.Index(i)
		a, err := upstreamAddress(text)
		switch {
		case err != nil:
			v.add(path, fmt.Sprintf("must be an IP address, with or without port, got %q", text), nil)
		case a.IsLoopback():
			v.add(path, fmt.Sprintf("%s is a loopback address, so CoreDNS would forward queries to itself", a), remedy.Do("list the upstream servers of the host's local resolver instead"))
		case slices.Contains(v.c.DNSAddresses(), a):
			v.add(path, fmt.Sprintf("%s is the address of cluster DNS itself: queries would loop", a), nil)
		default:
			if err := checkAddress(a); err != nil {
				v.add(path, err.Error(), nil)
			}
		}
	}
	if n := len(servers); n > maxUpstreams {
		v.add(list, fmt.Sprintf("has %d servers, but CoreDNS supports at most %d", n, maxUpstreams), nil)
	}
}

// upstreamAddress reads an address that may have a port; IPv6 addresses with a port are in
// brackets.
func upstreamAddress(text string) (netip.Addr, error) {
	if ap, err := netip.ParseAddrPort(text); err == nil && ap.Port() > 0 {
		return ap.Addr(), nil
	}
	return netip.ParseAddr(text)
}

// KubeProxyField returns the field of kube-proxy's configuration file, with dots between its parts, that an argument
// sets with a way of serving Services. Beside a file kube-proxy takes only what is about logs from its command line,
// and ignores the rest without a word (kubernetes, cmd/kube-proxy/app: Options.Complete).
func KubeProxyField(arg, mode string) (path string, found bool) {
	path, found = kubeProxyFields()[arg]
	if mode == "nftables" && slices.Contains([]string{"iptables-min-sync-period", "iptables-sync-period", "masquerade-all"}, arg) {
		path = strings.Replace(path, "iptables", "nftables", 1) // these mean the rules of either
	}
	return path, found
}

// KubeProxyArg is the reverse of KubeProxyField.
func KubeProxyArg(path, mode string) (arg string, found bool) {
	for arg := range kubeProxyFields() {
		if sets, _ := KubeProxyField(arg, mode); sets == path {
			return arg, true
		}
	}
	return "", false
}

func kubeProxyFields() map[string]string {
	return map[string]string{
		"bind-address-hard-fail":            "bindAddressHardFail",
		"config-sync-period":                "configSyncPeriod",
		"conntrack-max-per-core":            "conntrack.maxPerCore",
		"conntrack-min":                     "conntrack.min",
		"conntrack-tcp-be-liberal":          "conntrack.tcpBeLiberal",
		"conntrack-tcp-timeout-close-wait":  "conntrack.tcpCloseWaitTimeout",
		"conntrack-tcp-timeout-established": "conntrack.tcpEstablishedTimeout",
		"conntrack-udp-timeout":             "conntrack.udpTimeout",
		"conntrack-udp-timeout-stream":      "conntrack.udpStreamTimeout",
		"detect-local-mode":                 "detectLocalMode",
		"feature-gates":                     "featureGates",
		"iptables-localhost-nodeports":      "iptables.localhostNodePorts",
		"iptables-masquerade-bit":           "iptables.masqueradeBit",
		"iptables-min-sync-period":          "iptables.minSyncPeriod",
		"iptables-sync-period":              "iptables.syncPeriod",
		"ipvs-exclude-cidrs":                "ipvs.excludeCIDRs",
		"ipvs-min-sync-period":              "ipvs.minSyncPeriod",
		"ipvs-scheduler":                    "ipvs.scheduler",
		"ipvs-strict-arp":                   "ipvs.strictARP",
		"ipvs-sync-period":                  "ipvs.syncPeriod",
		"ipvs-tcp-timeout":                  "ipvs.tcpTimeout",
		"ipvs-tcpfin-timeout":               "ipvs.tcpFinTimeout",
		"ipvs-udp-timeout":                  "ipvs.udpTimeout",
		"kube-api-burst":                    "clientConnection.burst",
		"kube-api-content-type":             "clientConnection.contentType",
		"kube-api-qps":                      "clientConnection.qps",
		"masquerade-all":                    "iptables.masqueradeAll",
		"metrics-bind-address":              "metricsBindAddress",
		"nodeport-addresses":                "nodePortAddresses",
		"oom-score-adj":                     "oomScoreAdj",
		"pod-bridge-interface":              "detectLocal.bridgeInterface",
		"pod-interface-name-prefix":         "detectLocal.interfaceNamePrefix",
		"profiling":                         "enableProfiling",
		"show-hidden-metrics-for-version":   "showHiddenMetricsForVersion",
	}
}

// aboutLogs reports whether an argument is about logs, which all of Kubernetes' programs take from the command line.
func aboutLogs(arg string) bool {
	return arg == "v" || arg == "vmodule" || arg == "logging-format" || strings.HasPrefix(arg, "log-")
}

// ControlPlaneEndpoint is the load balancer, VIP or name in front of all API servers; ok is false
// when the spec gives none. host has no brackets: join it with net.JoinHostPort.
func (c *Cluster) ControlPlaneEndpoint() (host string, port int, ok bool) {
	if c.Spec.ControlPlane.Endpoint == "" {
		if ip := c.VirtualIP(); ip.IsValid() {
			return ip.String(), DefaultAPIPort, true
		}
		return "", 0, false
	}
	host, port, err := parseEndpoint(c.Spec.ControlPlane.Endpoint)
	return host, port, err == nil
}

// parseEndpoint reads host, host:port, an IPv6 address, or [IPv6]:port. An IPv6 address without
// brackets never has a port: 2001:db8::6443 is all address.
func parseEndpoint(s string) (host string, port int, err error) {
	if strings.Contains(s, "://") {
		return "", 0, fmt.Errorf("must be host or host:port without a scheme, got %s", s)
	}
	host, port = s, DefaultAPIPort
	if _, err := netip.ParseAddr(s); err != nil && strings.Contains(s, ":") {
		if inner, ok := strings.CutPrefix(s, "["); ok && strings.HasSuffix(inner, "]") {
			host = strings.TrimSuffix(inner, "]")
		} else if host, port, err = splitPort(s); err != nil {
			return "", 0, err
		}
		if strings.HasPrefix(s, "[") && !isIPv6(host) {
			return "", 0, fmt.Errorf("brackets must contain an IPv6 address, got %s", s)
		}
	}
	if err := checkHostname(host); err != nil {
		return "", 0, err
	}
	return normalAddress(host), port, nil
}

func splitPort(s string) (host string, port int, err error) {
	host, text, err := net.SplitHostPort(s)
	if err != nil {
		return "", 0, fmt.Errorf("must be host or host:port, got %s", s)
	}
	port, err = strconv.Atoi(text)
	if err != nil || port < 1 || port > 65535 {
		return "", 0, fmt.Errorf("port must be between 1 and 65535, got %q", text)
	}
	return host, port, nil
}

func isIPv6(s string) bool {
	a, err := netip.ParseAddr(s)
	return err == nil && a.Is6()
}

// checkHostname says what is wrong with a host name or IP address. Names that look like a
// mistyped IPv4 address are refused, although DNS allows them.
func checkHostname(s string) error {
	if a, err := netip.ParseAddr(s); err == nil {
		return checkAddress(a)
	}
	name := normalDNSName(s)
	label := name[strings.LastIndex(name, ".")+1:]
	if strings.Trim(label, "0123456789") == "" || len(content.IsDNS1123Subdomain(name)) > 0 {
		return fmt.Errorf("must be a host name or an IP address, got %q", s)
	}
	return nil
}

// checkAddress refuses forms of IP addresses that no other host could use.
func checkAddress(a netip.Addr) error {
	switch {
	case a.Zone() != "":
		return remedy.With(fmt.Errorf("the IPv6 zone %%%s is not valid on other hosts", a.Zone()), remedy.Do("write the address without it"))
	case a.Is4In6():
		return fmt.Errorf("must be written as the plain IPv4 address %s, got %s", a.Unmap(), a)
	case a.IsUnspecified():
		return fmt.Errorf("%s is a wildcard address, not a host address", a)
	case a.IsMulticast():
		return fmt.Errorf("%s is a multicast address, not a host address", a)
	}
	return nil
}

// checkEndpoint checks the endpoint and the names for the API servers' certificates.
func (v *validator) checkEndpoint() {
	path := at("controlPlane", "endpoint")
	if text := v.c.Spec.ControlPlane.Endpoint; text != "" {
		if _, _, err := parseEndpoint(text); err != nil {
			v.add(path, err.Error(), remedy.Do("write a host name or IP address, and add :PORT if the port is not 6443"))
		}
	}
	for i, san := range v.c.Spec.ControlPlane.CertSANs {
		if err := checkHostname(strings.TrimPrefix(san, "*.")); err != nil {
			v.add(at("controlPlane", "certSANs").Index(i), err.Error(), nil)
		}
	}
}
