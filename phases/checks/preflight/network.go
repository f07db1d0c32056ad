package preflight

import (
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/kubernetes"
	"clusterctl/components/linux"
	"clusterctl/components/network"
	"clusterctl/components/optional"
	"clusterctl/components/resource"
	"clusterctl/phases/model/observe"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// port is a TCP port that a component listens on.
type port struct {
	number int
	user   string
	at     []netip.Addr // nil: on all addresses
}

// taken reports whether a listener keeps the component from its port.
func (p port) taken(by netip.AddrPort) bool {
	return int(by.Port()) == p.number && (p.at == nil || by.Addr().IsUnspecified() || slices.Contains(p.at, by.Addr()))
}

// wantedPorts lists what programs of the host listen on, by its role.
func wantedPorts(m machine) []port {
	var out []port
	loopback, own := []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1})}, []netip.Addr{m.host.Address}
	if m.member() {
		out = append(out, port{components.EtcdClientPort, "etcd", slices.Concat(own, loopback)},
			port{components.EtcdPeerPort, "etcd", own}, port{components.EtcdMetricsPort, "etcd", loopback})
	}
	if !m.node() {
		return out
	}
	out = append(out,
		port{components.BalancerPort, "clusterctl-balancer", loopback}, port{components.BalancerHealthPort, "clusterctl-balancer", loopback},
		port{components.KubeletPort, "kubelet", nil}, port{components.KubeletHealthPort, "kubelet", loopback})
	if m.controlPlane() {
		out = append(out,
			port{components.APIServerPort, "kube-apiserver", nil},
			port{components.ControllerManagerPort, "kube-controller-manager", loopback}, port{components.SchedulerPort, "kube-scheduler", loopback})
	}
	if m.controlPlane() && len(m.in.Inventory.Members()) > 1 {
		out = append(out, port{components.EtcdBalancerPort, "clusterctl-balancer", loopback}, port{components.EtcdBalancerHealthPort, "clusterctl-balancer", loopback})
	}
	enabled, _ := optional.On(m.in.Spec, m.in.Inventory, m.host)
	for _, o := range enabled {
		if o.HealthPort != 0 {
			out = append(out, port{o.HealthPort, o.Name, loopback})
		}
	}
	if components.ServicesOf(m.spec().Network).Proxied {
		out = append(out, port{components.KubeProxyHealthPort, "kube-proxy", nil}, port{components.KubeProxyMetricsPort, "kube-proxy", loopback})
	}
	for _, p := range network.Of(m.spec().Network).Programs {
		out = append(out, port{p.HealthPort, p.Name(), loopback})
	}
	foreign := network.ForeignOf(m.spec().Network)
	if network.ServesProxyHealth(m.in.Spec.Spec) {
		foreign.Ports = append(foreign.Ports, components.KubeProxyHealthPort)
	}
	for _, n := range foreign.Ports {
		out = append(out, port{n, "the pod network " + foreign.Name, nil})
	}
	return out
}

// addonPorts lists what add-ons are about to take on a node. On one of the cluster an add-on is there once its DaemonSet is.
func addonPorts(m machine) []port {
	var out []port
	comes := func(daemonSet string) bool {
		seen := m.in.Facts[resource.Key{Kind: resource.KindManifest, Name: "DaemonSet.apps/" + daemonSet}]
		return m.node() && (!m.ours() || !seen.Exists && !seen.Unknown && !m.in.Restores) // A restore does not read the add-ons.
	}
	if m.spec().Addons.DNS.Cache == "node" && comes("kube-system/coredns-cache") {
		const cache = "the DNS cache" // beside systemd's resolver, which listens on 127.0.0.53
		loopback := []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1})}
		out = append(out, port{components.DNSPort, cache, []netip.Addr{m.host.Address}},
			port{components.DNSCacheHealthPort, cache, loopback}, port{components.DNSCacheReadyPort, cache, loopback})
	}
	if m.spec().Addons.LoadBalancer != nil && comes("metallb-system/speaker") {
		out = append(out, port{components.MetalLBGossipPort, "MetalLB", []netip.Addr{m.host.Address}},
			port{components.MetalLBHealthPort, "MetalLB", []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1})}})
	}
	tainted := len(kubernetes.RegistrationTaints(components.Node{Spec: m.in.Spec, Host: m.host})) > 0
	if m.spec().Addons.Ingress == "traefik" && !tainted && comes("kube-system/traefik") { // all that comes for these ports is passed on to its pod
		out = append(out, port{80, "traefik", nil}, port{443, "traefik", nil})
	}
	return out
}

// ports: on a host that is ours already the listeners are our own, but where an add-on is still to come.
func ports(m machine) []Finding {
	wanted := addonPorts(m)
	if !m.ours() {
		wanted = append(wantedPorts(m), wanted...)
	} else if m.in.Adopting && m.report.Identity.UID == "" { // kubeadm's components have all other ports.
		wanted = append(slices.DeleteFunc(wantedPorts(m), func(p port) bool { return p.user != "clusterctl-balancer" }), wanted...)
	} else {
		wanted = append(slices.DeleteFunc(wantedPorts(m), func(p port) bool { return p.user != "clusterctl-balancer" || !m.otherProgramHas(p) }), wanted...)
	}
	var out []Finding
	for _, p := range wanted {
		i := slices.IndexFunc(m.report.Listening, p.taken)
		if i < 0 {
			continue
		}
		by := ""
		if program := m.report.Listeners[m.report.Listening[i]]; program != "" {
			by = " by " + program
		}
		out = append(out, failure(remedy.Do("stop the process that uses the port").Then("find it with").Run("ss", "-Hltnp", "sport", "=", fmt.Sprintf(":%d", p.number)),
			"port %d is in use%s, and %s needs it", p.number, by, p.user)...)
	}
	return out
}

// otherProgramHas reports whether a program that is not clusterctl's is known to listen on a port.
func (m machine) otherProgramHas(p port) bool {
	return slices.ContainsFunc(m.report.Listening, func(at netip.AddrPort) bool {
		return p.taken(at) && m.report.Listeners[at] != "" && !strings.HasPrefix(m.report.Listeners[at], "clusterctl-")
	})
}

// firewall: its rules are not read, so it is named on every host that has one, with what must be let in.
// docs/guides/networking.md says from where.
func firewall(m machine) []Finding {
	var out []Finding
	if m.node() {
		out = forwarded(m)
	}
	facts := m.report.Facts()
	managed := managesUFW(m)
	if facts.Firewalld && linux.ManagesFirewalld(m.spec().Host, m.in.Format) {
		managed, out = true, append(out, firewalldZones(m)...)
	}
	switch {
	case m.report.Firewall == "", managed && (!m.node() || len(network.Of(m.spec().Network).HostPorts) > 0):
		return out
	case managed:
		return append(out, warning(remedy.Do("open the ports of your CNI plugin between the nodes, or list them in spec.network.ports"), "%s is active, and clusterctl opens only the Kubernetes and etcd ports", m.report.Firewall)...)
	}
	found := closedPorts(m)
	if facts.Firewalld || facts.UFW {
		found[0].Remedy = remedy.Join(remedy.Do("to configure %[1]s automatically, set spec.host.%[1]s: manage", m.report.Firewall), found[0].Remedy.After("or "))
	}
	return append(out, found...)
}

func managesUFW(m machine) bool {
	return m.report.Facts().UFW && linux.ManagesUFW(m.spec().Host, m.in.Format)
}

// firewalldZones checks that the zones are known, because they decide which clients the API server's port is opened to.
func firewalldZones(m machine) []Finding {
	switch zones := m.report.FirewalldZones; {
	case len(zones) == 0:
		return failure(remedy.Do("make sure that this command works on the host").Run("firewall-cmd", "--list-all-zones"), "firewalld is active, but its zones cannot be read")
	case m.host.Role == inventory.ControlPlane && !linux.AdmitsAPIClients(zones):
		return warning(remedy.Do("to admit clients, add the port to their zone on the host and reload firewalld").Run("firewall-cmd", "--permanent", "--zone=ZONE", "--add-port=6443/tcp"),
			"firewalld's zones drop or reject other traffic, so only the cluster's hosts and pods will reach the API server")
	}
	return nil
}

// closedPorts names the ports that the operator must open in the host's firewall.
func closedPorts(m machine) []Finding {
	if !m.node() {
		return warning(remedy.Do("allow these ports from the control-plane hosts and the other etcd hosts").Then("or disable the firewall").Run("systemctl", "disable", "--now", m.report.Firewall),
			"%s is active and might block the other hosts from reaching %s on this host", m.report.Firewall, strings.Join(openPorts(m), ", "))
	}
	return warning(remedy.Do("allow these ports from the cluster's hosts, and allow all traffic from the pod CIDR %s", m.spec().Network.PodCIDR).
		Then("or disable the firewall").Run("systemctl", "disable", "--now", m.report.Firewall),
		"%s is active and might block the other hosts from reaching %s on this host", m.report.Firewall, strings.Join(openPorts(m), ", "))
}

// forwarded: Docker, ufw and many scripts drop what a host passes on, and a packet must be accepted by each such
// chain: rules of the cluster in tables of its own do not help. On a host of the cluster a rule that is not understood here
// may let pods through, and the gate of pods' connections asks only those of cluster DNS.
func forwarded(m machine) []Finding {
	flannel := network.Of(m.spec().Network).Brought()
	if !flannel && (m.spec().Network.Agent() == "" || m.ours()) { // An installed CNI may accept its traffic by packet mark.
		return nil
	}
	var out []Finding
	for _, pods := range m.spec().Network.PodCIDRs() {
		out = append(out, droppingChains(m, pods)...)
	}
	for i := range out {
		if !flannel { // The CNI may insert its own rules into the chain.
			out[i].Severity = SeverityWarning
		}
	}
	return out
}

// droppingChains reports the forward chains that drop the packets of one pod range.
func droppingChains(m machine, pods netip.Prefix) []Finding {
	family := map[bool]string{true: "ip", false: "ip6"}[pods.Addr().Is4()]
	var out []Finding
	for _, c := range m.report.Dropping {
		passes := slices.ContainsFunc(c.Accepts, func(conditions string) bool { return holds(conditions, pods) })
		if passes || managesUFW(m) && c.Table == "filter" && c.Chain == "FORWARD" || c.Family != family && c.Family != "inet" {
			continue
		}
		const rule = "nft insert rule %[1]s %[2]s %[3]s %[4]s saddr %[5]s accept && nft insert rule %[1]s %[2]s %[3]s %[4]s daddr %[5]s accept"
		do := remedy.Do("add these firewall rules on the host and make them persistent").RunScript(rule, c.Family, c.Table, c.Chain, family, pods.String())
		if m.report.Firewall == "ufw" && c.Chain == "FORWARD" {
			do = remedy.Do("run on the host").RunScript("ufw route allow from %[1]s && ufw route allow to %[1]s", pods.String())
		}
		found := failure(do, "the firewall chain %s in table %s %s drops forwarded packets, including pod traffic", c.Chain, c.Family, c.Table)
		if m.ours() && !surelyDrops(c) {
			found[0].Severity, found[0].Latent = SeverityWarning, true
		}
		out = append(out, found...)
	}
	return out
}

// notOfPods are conditions of Docker's and ufw's rules which no connection meets that a pod begins: it answers one, is
// Docker's, or a ping.
var notOfPods = regexp.MustCompile(`ct state (related|established)(,(related|established))*( |$)|[io]ifname "(docker0|br-[0-9a-f]{12})"|icmp type `)

// surelyDrops reports whether a chain is that of iptables, as Docker and ufw fill it, and no rule lets pods through.
func surelyDrops(c observe.Dropping) bool {
	return c.Table == "filter" && c.Chain == "FORWARD" && len(c.Accepts) > 0 &&
		!slices.ContainsFunc(c.Accepts, func(conditions string) bool { return !notOfPods.MatchString(conditions) })
}

// holds reports whether all packets of pods fit a rule's conditions, as nft writes them, in one direction at least.
func holds(conditions string, pods netip.Prefix) bool {
	if conditions == "" || strings.Contains(conditions, "cni0") {
		return true
	}
	covered := false
	for _, word := range strings.Fields(strings.ReplaceAll(conditions, ",", " ")) {
		p, err := netip.ParsePrefix(word)
		address := err == nil || strings.ContainsAny(word, ".:")
		if !address && !slices.Contains([]string{"ip", "ip6", "saddr", "daddr", "{", "}"}, word) {
			return false // a port, a state, another device
		}
		covered = covered || err == nil && p.Bits() <= pods.Bits() && p.Contains(pods.Addr())
	}
	return covered
}

// openPorts are the ports that other hosts of the cluster connect to.
func openPorts(m machine) []string {
	var ports []int
	if m.member() {
		ports = append(ports, components.EtcdClientPort, components.EtcdPeerPort)
	}
	if m.controlPlane() {
		ports = append(ports, components.APIServerPort)
	}
	if m.node() {
		ports = append(ports, components.KubeletPort)
	}
	if m.member() && m.spec().ControlPlane.ExposeMetrics {
		ports = append(ports, components.EtcdMetricsPort)
	}
	if m.controlPlane() && m.spec().ControlPlane.ExposeMetrics {
		ports = append(ports, components.ControllerManagerPort, components.SchedulerPort)
	}
	ports = append(ports, components.TransferPort)
	var out []string
	for _, p := range ports {
		out = append(out, fmt.Sprintf("tcp %d", p))
	}
	if !m.node() {
		return out
	}
	for _, p := range network.NodePeerPorts(m.spec().Network, m.spec().Addons) {
		out = append(out, strings.Replace(p.String(), "/", " ", 1))
	}
	return out
}

// ruleset: Debian's own nftables.conf begins so, and each reload by Red Hat's unit. The rules for services and pods are
// in tables of their own, and are written again only when something changes.
func ruleset(m machine) []Finding {
	do := remedy.Do("edit the file to flush only the tables that it defines").
		Then("even after that edit, do not restart nftables.service, because a restart flushes all rules").
		Then("see docs/guides/networking.md")
	source := m.report.NFTFlush
	switch source {
	case "":
		return nil
	case observe.NFTUnit:
		do = remedy.Do("override the unit's ExecReload= setting so that it does not flush the ruleset").Then("for an example, see docs/guides/networking.md")
		source = "its ExecReload= command"
	}
	return warning(do, "a reload of nftables.service would remove the rules for Services and pods, because %s contains \"flush ruleset\"", source)
}

// podNetwork: containerd takes the first network configuration by name, whoever wrote it, and the resets of other
// tools leave theirs.
func podNetwork(m machine) []Finding {
	pods := network.Of(m.spec().Network)
	var out []Finding
	for _, device := range m.report.Off {
		out = append(out, failure(remedy.Do("run on the host").Run("ip", "link", "set", device, "up").Then("then exclude the device from NetworkManager or other network managers"),
			"the pod network device %s is down", device)...)
		if m.ours() && pods.Brought() { // up repairs it
			out[len(out)-1].Severity = SeverityWarning
		}
	}
	for _, c := range m.report.CNIConfigs {
		if !pods.Overruled(c.Path) {
			break
		}
		calls := "which cannot be read"
		if len(c.Plugins) > 0 {
			calls = "which calls " + strings.Join(c.Plugins, ", ")
		}
		do := remedy.Do("run on the host").Run("mv", c.Path, c.Path+".off")
		out = append(out, failure(do, "%s (%s) would override the cluster's CNI configuration %s, because containerd loads the first file alphabetically",
			c.Path, calls, path.Base(pods.ConfigPath))...)
	}
	return append(out, earlierCNIConfigs(m)...)
}

// earlierCNIConfigs warns about a configuration that makes a new node Ready before the CNI's DaemonSet has run there.
func earlierCNIConfigs(m machine) (out []Finding) {
	n := m.spec().Network
	if m.ours() || n.Agent() == "" || network.Of(n).Brought() {
		return nil
	}
	for _, c := range m.report.CNIConfigs {
		if !slices.Contains(network.ForeignOf(n).Leftovers.Paths, c.Path) {
			out = append(out, warning(remedy.Do("run on the host").Run("mv", c.Path, c.Path+".off"),
				"pods that start before the DaemonSet %s has configured this node would join the network of %s", n.Agent(), c.Path)...)
		}
	}
	return out
}

// proxy: images of companies give a web proxy to all services. The cluster's must not ask it for each other. Their
// unit files see to that for what systemd gives by default, which is told once; a drop-in for all services wins over
// them.
func proxy(m machine) []Finding {
	var out []Finding
	for _, d := range m.report.DropIns {
		d.Units = slices.DeleteFunc(slices.Clone(d.Units), func(u string) bool { return u == "containerd.service" })
		if path.Base(path.Dir(d.Path)) == "service.d" && len(d.Units) > 0 && slices.ContainsFunc(d.Settings, m.report.SetsProxy) {
			out = append(out, failure(withoutDropIn(d),
				"%s sets an HTTP proxy for all services, so traffic between the cluster's components would go through the proxy", d.Path)...)
		}
	}
	if len(m.report.Proxies) == 0 || m.ours() {
		return out
	}
	var do = remedy.Do("no action needed, because containerd pulls images through the proxy, and the other components bypass it")
	return append(out, warning(do, "systemd sets an HTTP proxy for all services: %s", strings.Join(m.report.Proxies, ", "))...)
}
