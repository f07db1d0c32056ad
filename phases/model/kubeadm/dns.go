package kubeadm

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// dnsAddress returns the cluster IP of the DNS Service, or "".
func dnsAddress(services []corev1.Service) (address string) {
	for _, s := range services {
		if _, err := netip.ParseAddr(s.Spec.ClusterIP); err != nil || !slices.ContainsFunc(s.Spec.Ports, func(p corev1.ServicePort) bool { return p.Port == 53 }) {
			continue
		}
		if s.Name == "kube-dns" || address == "" && (s.Name == "coredns" || s.Labels["k8s-app"] == "kube-dns") {
			address = s.Spec.ClusterIP
		}
	}
	return address
}

// nameServers carries the DNS Service's address, and the comma-separated name servers that a kubelet gives to pods.
func (t *translation) nameServers(m *Machine, list string) {
	ranges, dns, first := spec.ParseCIDRs(t.out.Network.ServiceCIDR), &t.out.Addons.DNS, t.cluster.Machines[0]
	if len(ranges) == 0 {
		return
	}
	standard := spec.NthAddress(ranges[0], 10).String()
	address := cmp.Or(t.cluster.DNSAddress, standard)
	if address != standard {
		dns.Address = address
	}
	if m == first && list != address && list != "" {
		dns.NameServers = strings.Split(list, ",")
	}
	if want := cmp.Or(strings.Join(dns.NameServers, ","), address); list != want {
		t.block(m, remedy.Do("configure the same name servers for all kubelets"), "the kubelet gives pods the name servers %s, but the spec has %s for all nodes", cmp.Or(list, "of the host"), want)
	}
}
