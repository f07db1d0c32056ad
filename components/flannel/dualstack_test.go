package flannel

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/components/release"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

const healthyIPv6 = `
[subnet]
FLANNEL_IPV6_SUBNET=fd00:0:0:%[1]d::1/64
[mac6]
06:00:00:00:00:0%[1]d
[address]
4: flannel-v6.1    inet6 fd00:0:0:%[1]d::/128 scope global
[route]
fd00:0:0:%[2]d::/64 via fd00:0:0:%[2]d:: metric 1024 onlink pref medium
[neighbor]
fd00:0:0:%[2]d:: lladdr 06:00:00:00:00:0%[2]d PERMANENT
[fdb]
06:00:00:00:00:0%[2]d dst 2001:db8::%[2]d self permanent
[bridge]
5: cni0    inet6 fd00:0:0:%[1]d::1/64 scope global`

func TestDualStackDrift(t *testing.T) {
	var hosts []inventory.Host
	var nodes []corev1.Node
	for i := 1; i <= 2; i++ {
		h := inventory.Host{Name: fmt.Sprint("n", i), Address: netip.MustParseAddr(fmt.Sprint("192.0.2.", i)), Secondary: netip.MustParseAddr(fmt.Sprint("2001:db8::", i))}
		hosts = append(hosts, h)
		nodes = append(nodes, corev1.Node{
			Spec: corev1.NodeSpec{PodCIDRs: []string{fmt.Sprintf("10.244.%d.0/24", i), fmt.Sprintf("fd00:0:0:%d::/64", i)}},
			ObjectMeta: metav1.ObjectMeta{Name: h.Name, Annotations: map[string]string{
				prefix + "kube-subnet-manager": "true", prefix + "backend-type": "vxlan",
				prefix + "public-ip": h.Address.String(), prefix + "backend-data": fmt.Sprintf(`{"VtepMAC":"02:00:00:00:00:0%d"}`, i),
				prefix + "public-ipv6": h.Secondary.String(), prefix + "backend-v6-data": fmt.Sprintf(`{"VtepMAC":"06:00:00:00:00:0%d"}`, i),
			}},
		})
	}
	for lost, want := range map[string]Drift{
		"nothing":             {},
		"[mac6]":              {Daemon: "the VXLAN device is missing"},
		"via fd00":            {Daemon: "the route or tunnel to n2 is missing or out of date"},
		"via 10.244":          {Daemon: "the route or tunnel to n2 is missing or out of date"},
		"cni0    inet6 fd00:": {Bridge: "cni0 is down or has lost its address"},
	} {
		state := strings.ReplaceAll(fmt.Sprintf(healthy+healthyIPv6, 1, 2), lost, "[none]")
		if got := Compare(hosts, map[string]*State{"n1": ParseState(strings.Split(state, "\n"))}, nodes)["n1"]; got != want {
			t.Errorf("without %s: %q, want %q", lost, got, want)
		}
	}
}

func TestPodMTUFitsTheIPv6Tunnel(t *testing.T) {
	ipv4, ipv6 := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1")
	for name, c := range map[string]struct {
		host      inventory.Host
		pending   release.Defaults
		set, want int
	}{
		"IPv4":        {inventory.Host{Address: ipv4}, 0, 0, 0},
		"IPv6":        {inventory.Host{Address: ipv6}, 0, 0, 8930},
		"dual stack":  {inventory.Host{Address: ipv4, Secondary: ipv6}, 0, 0, 8930},
		"set in spec": {inventory.Host{Address: ipv6}, 0, 1400, 1400},
		"pending":     {inventory.Host{Address: ipv6}, release.IPv6MTU, 0, 0},
	} {
		n := components.Node{Spec: &spec.Cluster{}, Host: c.host, Format: release.Format{Pending: c.pending}, Facts: components.HostFacts{IPv6MTUs: map[netip.Addr]int{ipv6: 9000}}}
		n.Spec.Spec.Network.MTU = c.set
		if got := podMTU(n); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
