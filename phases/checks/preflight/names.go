package preflight

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/phases/model/observe"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// maxHostname is the length limit of a Linux hostname (HOST_NAME_MAX). A node name may be longer.
const maxHostname = 64

// hostname: names are what people and logs tell hosts apart by. Nodes take theirs from the
// inventory, so a host that has another name only gets a warning, and only before it is ours.
func hostname(in Input) []Finding {
	name := func(m machine) string { return strings.ToLower(m.report.Hostname) }
	out := shared(in, name, "host name", remedy.Do("give each host a unique hostname").Run("hostnamectl", "set-hostname", "NAME"))
	for m := range in.machines() {
		short, _, _ := strings.Cut(name(m), ".")
		if m.ours() || len(m.host.Name) > maxHostname || slices.Contains([]string{name(m), short}, m.host.Name) {
			continue
		}
		out = append(out, Finding{Host: m.host.Name, Severity: SeverityWarning,
			Message: fmt.Sprintf("the hostname %q differs from the name that the node will have, %s", m.report.Hostname, m.host.Name),
			Remedy:  remedy.Do("optionally run").Run("hostnamectl", "set-hostname", m.host.Name)})
	}
	return out
}

// machineID: nodes with one machine id look like one machine to storage and monitoring; clones
// of one image have it.
func machineID(in Input) []Finding {
	var do = remedy.Do("generate a new ID").RunScript("rm -f /etc/machine-id /var/lib/dbus/machine-id && systemd-machine-id-setup").Then("then reboot")
	var out []Finding
	for m := range in.machines() {
		if id := m.report.MachineID; id == "" || id == "uninitialized" {
			out = append(out, Finding{Host: m.host.Name, Severity: SeverityError, Message: "the host has no machine id (/etc/machine-id)", Remedy: do})
		}
	}
	id := func(m machine) string { return strings.TrimPrefix(m.report.MachineID, "uninitialized") }
	return append(out, shared(in, id, "machine id", do)...)
}

// shared finds values that several hosts have; the empty value is none.
func shared(in Input, value func(machine) string, what string, do remedy.Steps) []Finding {
	owners := map[string][]string{}
	for m := range in.machines() {
		owners[value(m)] = append(owners[value(m)], m.host.Name)
	}
	var out []Finding
	for m := range in.machines() {
		if v := value(m); v != "" && len(owners[v]) > 1 {
			out = append(out, Finding{Host: m.host.Name, Severity: SeverityError, Remedy: do,
				Message: fmt.Sprintf("the %s %s is not unique: it is shared by %s", what, v, strings.Join(owners[v], ", "))})
		}
	}
	return out
}

// maxNameservers is what resolvers read; the rest is ignored (resolv.conf(5), MAXNS), also by the
// kubelet.
const maxNameservers = 3

// resolver: pods, and with them the cluster's DNS, inherit the host's name servers and search
// domains.
func resolver(m machine) []Finding {
	file, ok := m.report.Resolver()
	lines := m.report.ResolvConf[file]
	if !ok && m.report.NoResolvConf { // The kubelet reads the file even if the spec lists name servers.
		found := failure(remedy.Do("restore the file, or start the service that writes it"), "%s is missing or is a broken link, so no pod can start", file)
		found[0].Layer = finding.Network
		return found
	}
	var out []Finding
	if !ok && len(m.spec().Network.UpstreamDNS) == 0 {
		out = unusable(file, observe.Servers(lines))
	}
	if ok && len(m.spec().Network.UpstreamDNS) == 0 {
		out = unreachableServers(m, file, observe.Servers(lines))
	}
	if n := len(observe.Servers(lines)); n > maxNameservers {
		out = append(out, warning(remedy.Do("list at most three name servers"), "%s lists %d name servers; only the first %d are used", file, n, maxNameservers)...)
	}
	out = append(out, searchDomains(m, file, lines)...)
	for _, domain := range m.report.Wildcards {
		out = append(out, warning(remedy.Do("remove the domain from the resolver's configuration, or remove the wildcard record from DNS"),
			"the search domain %s has a wildcard record, so external names and full Service names resolve to its address in pods", domain)...)
	}
	return out
}

func unusable(file string, servers []string) []Finding {
	var do = remedy.Do("set spec.network.upstreamDNS to real name servers, or configure them on the host")
	if len(servers) == 0 {
		return failure(do, "%s lists no name server: cluster DNS would have no upstream server", file)
	}
	return failure(do, "the host has only loopback name servers (%s in %s), so cluster DNS would forward queries to itself",
		strings.Join(servers, ", "), file)
}

// searchDomains: a cluster domain that ends in a search domain lets names of the one be found in
// the other.
func searchDomains(m machine, file string, lines []string) []Finding {
	cluster := domainName(m.spec().Network.ClusterDomain)
	var out []Finding
	for _, domain := range observe.Search(lines) {
		switch d := domainName(domain); {
		case d == "":
		case d == cluster || strings.HasSuffix(cluster, "."+d):
			out = append(out, failure(elsewhere(m.in, file),
				"the cluster domain %q overlaps the host's DNS search domain %q, so DNS names could collide", cluster, d)...)
		case strings.HasSuffix(d, "."+cluster):
			out = append(out, warning(elsewhere(m.in, file),
				"the host's search domain %s is a subdomain of the cluster domain %s, which suggests that the host runs inside another Kubernetes cluster", d, cluster)...)
		}
	}
	return out
}

// elsewhere keeps apart a file's search domain and the cluster's domain. Pods that run keep the latter.
func elsewhere(in Input, file string) remedy.Steps {
	if slices.ContainsFunc(in.Inventory.ControlPlanes(), func(h inventory.Host) bool { return in.Reports[h.Name].Domain != "" }) {
		return remedy.Do("remove the search domain from %s", file)
	}
	return remedy.Do("set another spec.network.clusterDomain, or remove the search domain from %s", file)
}

func domainName(s string) string { return strings.ToLower(strings.Trim(s, ".")) }
