package flannel

import (
	"fmt"
	"maps"
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/provision/inventory"
)

const (
	prefix = "flannel.alpha.coreos.com/"
	// healthy is the state of host %[1]d, whose only peer is host %[2]d.
	healthy = `[subnet]
FLANNEL_NETWORK=10.244.0.0/16
FLANNEL_SUBNET=10.244.%[1]d.1/24
[mac]
02:00:00:00:00:0%[1]d
[address]
3: flannel.1    inet 10.244.%[1]d.0/32 scope global flannel.1\       valid_lft forever preferred_lft forever
[route]
10.244.%[2]d.0/24 via 10.244.%[2]d.0 onlink
[neighbor]
10.244.%[2]d.0 lladdr 02:00:00:00:00:0%[2]d PERMANENT
[fdb]
02:00:00:00:00:0%[2]d dst 192.0.2.%[2]d self permanent
[bridge]
4: cni0    inet 10.244.%[1]d.1/24 brd 10.244.%[1]d.255 scope global cni0\       valid_lft forever preferred_lft forever
[pod]
attached`
)

func TestCompare(t *testing.T) {
	const tunnelTo1, tunnelTo2 = "the route or tunnel to n1 is missing or out of date", "the route or tunnel to n2 is missing or out of date"
	for name, c := range map[string]struct {
		kernel []string           // replacements in the state of n1
		api    func(*corev1.Node) // change to the Node n1
		n1, n2 Drift
	}{
		"healthy":          {},
		"annotations lost": {api: func(n *corev1.Node) { n.Annotations = nil }, n1: Drift{Daemon: "the Node has no flannel annotations"}},
		"old address restored": {api: func(n *corev1.Node) { n.Annotations[prefix+"public-ip"] = "192.0.2.9" },
			n1: Drift{Daemon: "the Node advertises tunnel address 192.0.2.9 instead of 192.0.2.1"}, n2: Drift{Daemon: tunnelTo1}},
		"address overridden": {api: func(n *corev1.Node) {
			n.Annotations[prefix+"public-ip"], n.Annotations[prefix+"public-ip-overwrite"] = "192.0.2.9", "192.0.2.9"
		}, n2: Drift{Daemon: tunnelTo1}},
		"old pod CIDR restored": {api: func(n *corev1.Node) { n.Spec.PodCIDR = "10.244.7.0/24" }, n2: Drift{Daemon: tunnelTo1},
			n1: Drift{"flannel's subnet file does not have the Node's pod CIDR 10.244.7.0/24", "cni0 has address 10.244.1.1/24, but the Node's pod CIDR is 10.244.7.0/24"}},
		"Node deleted": {api: func(n *corev1.Node) { *n = corev1.Node{} }, n2: Drift{Daemon: "the tunnel to n1 still exists although that Node was deleted"},
			n1: Drift{"the Node has no flannel annotations", "stale routes or addresses from the Node's previous pod CIDR"}},
		"device recreated":  {kernel: []string{":01", ":09"}, n1: Drift{Daemon: "the Node advertises MAC address 02:00:00:00:00:01, but the host's VXLAN device has 02:00:00:00:00:09"}},
		"device down":       {kernel: []string{"[address]", "[none]"}, n1: Drift{Daemon: "the VXLAN device is down or has lost its address"}},
		"routes flushed":    {kernel: []string{"[route]", "[none]"}, n1: Drift{Daemon: tunnelTo2}},
		"neighbors flushed": {kernel: []string{"[neighbor]", "[none]"}, n1: Drift{Daemon: tunnelTo2}},
		"FDB flushed":       {kernel: []string{"[fdb]", "[none]"}, n1: Drift{Daemon: tunnelTo2}},
		"FDB unreadable":    {kernel: []string{"[fdb]", "[fdb]\nunknown\n[none]"}},
		"bridge deleted":    {kernel: []string{"[bridge]", "[none]", "attached", "detached"}, n1: Drift{Bridge: "pods are not attached to cni0"}},
		"bridge down":       {kernel: []string{"[bridge]", "[down]\ncni0\n[bridge]"}, n1: Drift{Bridge: "cni0 is down or has lost its address"}},
		"no pod yet":        {kernel: []string{"[bridge]", "[none]", "attached", ""}},
		"stale route": {kernel: []string{"[route]", "[route]\n10.244.1.0/24 via 10.244.1.0 onlink"},
			n1: Drift{Bridge: "a stale route sends traffic for the Node's pod CIDR 10.244.1.0/24 to another host"}},
	} {
		var hosts []inventory.Host
		var nodes []corev1.Node
		for i := 1; i <= 2; i++ {
			h := inventory.Host{Name: fmt.Sprint("n", i), Address: netip.AddrFrom4([4]byte{192, 0, 2, byte(i)})}
			hosts = append(hosts, h)
			nodes = append(nodes, corev1.Node{Spec: corev1.NodeSpec{PodCIDR: fmt.Sprintf("10.244.%d.0/24", i)}, ObjectMeta: metav1.ObjectMeta{Name: h.Name, Annotations: map[string]string{
				prefix + "kube-subnet-manager": "true", prefix + "backend-type": "vxlan", prefix + "public-ip": h.Address.String(),
				prefix + "backend-data": fmt.Sprintf(`{"VNI":1,"VtepMAC":"02:00:00:00:00:0%d"}`, i),
			}}})
		}
		if c.api != nil {
			c.api(&nodes[0])
		}
		got := Compare(hosts, map[string]*State{
			"n1": ParseState(strings.Split(strings.NewReplacer(c.kernel...).Replace(fmt.Sprintf(healthy, 1, 2)), "\n")),
			"n2": ParseState(strings.Split(fmt.Sprintf(healthy, 2, 1), "\n")),
		}, nodes)
		want := map[string]Drift{"n1": c.n1, "n2": c.n2}
		maps.DeleteFunc(want, func(_ string, d Drift) bool { return d == Drift{} })
		if !maps.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}
