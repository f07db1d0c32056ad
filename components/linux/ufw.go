package linux

import (
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/release"
	"clusterctl/components/resource"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// ManagesUFW reports whether up configures ufw on the hosts that have it enabled. An older cluster already has its
// operator's rules, so it must opt in.
func ManagesUFW(s spec.HostSettings, f release.Format) bool {
	return s.UFW == "manage" || s.UFW == "" && !f.Lacks(release.UFW)
}

// ufw returns an application profile with the host's ports, and the rules that the reload keeps in ufw. Each rule has
// the form in which "ufw show added" prints it.
func ufw(n components.Node) []resource.Resource {
	if !n.Facts.UFW || !ManagesUFW(n.Spec.Spec.Host, n.Format) {
		return nil
	}
	var rules, ports []string
	for _, address := range addresses(slices.Concat(n.Inventory.Hosts, n.Leaving)) {
		rules = append(rules, "allow from "+address+" to any app clusterctl")
	}
	toEtcd := " to any port " + strings.Replace(ufwPort(etcdPorts()), "/", " proto ", 1)
	for _, address := range etcdClients(n) {
		rules = append(rules, "allow from "+address+toEtcd)
	}
	for _, p := range clientPorts(n) {
		rules = append(rules, "allow "+ufwPort(p))
	}
	if n.Host.Role != inventory.Etcd {
		for _, pods := range n.Spec.Spec.Network.PodCIDRs() {
			cidr := pods.Masked().String()
			rules = append(rules, "allow from "+cidr, "route allow from "+cidr, "route allow to "+cidr)
			if RestrictsEtcd(n) {
				rules = append(rules, "deny from "+cidr+toEtcd)
			}
		}
	}
	for _, p := range slices.Concat(peerPorts(n), clientPorts(n)) {
		ports = append(ports, ufwPort(p))
	}
	return ufwFiles(n.Host.Name, strings.Join(ports, "|"), rules)
}

func ufwPort(p port) string { return strings.Replace(p.numbers, "-", ":", 1) + "/" + p.protocol }

func ufwFiles(host, ports string, rules []string) []resource.Resource {
	profile := "[clusterctl]\ntitle=Kubernetes\ndescription=Written by clusterctl.\nports=" + ports + "\n"
	return reloaded(host, "ufw",
		components.Public(host, "/etc/ufw/applications.d/clusterctl", []byte(profile)),
		components.Public(host, "/etc/ufw/clusterctl.rules", []byte(strings.Join(rules, "\n")+"\n")))
}
