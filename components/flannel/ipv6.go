package flannel

import (
	"clusterctl/components"
	"clusterctl/components/release"
	"clusterctl/provision/spec"
)

// ipv6Overhead is the size of VXLAN's headers over IPv6. flannel subtracts only Overhead, whatever the family.
const ipv6Overhead = 70

// OverheadOf returns how many bytes VXLAN adds to a pod's packets.
func OverheadOf(n spec.Network) int {
	if n.HasIPv6() {
		return ipv6Overhead
	}
	return Overhead
}

// podMTU returns the MTU of pod interfaces, or 0 for flannel's default.
func podMTU(n components.Node) int {
	if mtu := n.Spec.Spec.Network.MTU; mtu > 0 || n.Format.Lacks(release.IPv6MTU) {
		return mtu
	}
	for _, a := range n.Host.Addresses() {
		if link := n.Facts.IPv6MTUs[a]; link > 0 {
			return link - ipv6Overhead
		}
	}
	return 0
}

// tunnelEndpoints returns the value of --iface, and the commands that must run before flanneld.
//
// With two families, --iface takes only the IPv4 address. flanneld reads the IPv6 address from a Node annotation, and
// without it picks any address of the interface (flannel, pkg/ipmatch). The Node may not be registered yet.
func tunnelEndpoints(n components.Node) (iface string, before [][]string) {
	if !n.Host.Secondary.IsValid() {
		return n.Address(), nil
	}
	ipv4, ipv6 := n.Host.Address, n.Host.Secondary
	if ipv4.Is6() {
		ipv4, ipv6 = ipv6, ipv4
	}
	return ipv4.String(), [][]string{{"/bin/sh", "-c", `until "$@"; do sleep 1; done`, "annotate",
		components.LinkDir + "/kubectl", "--kubeconfig=" + kubeconfigPath, "--cache-dir=/run/flannel/kubectl", "--request-timeout=10s",
		"annotate", "--overwrite", "node", n.Host.Name, annotationPrefix + "node-public-ipv6=" + ipv6.String()}}
}
