package phases_test

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/e2e/phasetest"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/report/finding"
)

// apart is a spec whose etcd is on hosts of its own, by number: etcd-1 is at 192.0.2.101.
func apart(spec string, etcd ...int) string {
	b := strings.Builder{}
	b.WriteString(spec + "  etcd:\n    hosts:\n")
	for _, n := range etcd {
		fmt.Fprintf(&b, "      - {name: etcd-%d, address: 192.0.2.%d}\n", n, 100+n)
	}
	return b.String()
}

var (
	one   = phasetest.Hosts([]int{1}, []int{1})
	three = phasetest.Hosts([]int{1, 2, 3}, []int{1, 2})
)

// TestWhatConnectsPodsIsTakenOffNoHostThatRunsIt: the change is refused with what ends it there. Hosts answer what they are asked.
func TestWhatConnectsPodsIsTakenOffNoHostThatRunsIt(t *testing.T) {
	const flannel = "systemctl disable --now flanneld clusterctl-policies"
	for lines, end := range map[string]string{
		"":                               "",
		"  network: {kubeProxy: ipvs}\n": "",
		"  network: {kubeProxy: none}\n": "systemctl disable --now kube-proxy && reboot",
		"  network: {cni: none}\n":       flannel + " && rm -f /etc/cni/net.d/10-flannel.conflist && reboot",
		"  network: {cni: none, kubeProxy: none}\n": flannel + " kube-proxy && rm -f /etc/cni/net.d/10-flannel.conflist && reboot",
	} {
		c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 1, lines), phasetest.NewSecrets(t))
		if refused := cluster.Refusals(c); len(refused) != 0 {
			t.Errorf("%q is refused where nothing runs: %+v", lines, refused)
		}
		c.Running = cluster.Versions{"worker-1": {}}
		for _, r := range cluster.Dropped(c) {
			if k := r.Key(); k.Host == "worker-1" {
				c.Running[k.Host][strings.TrimSuffix(k.Name, ".service")] = "v1.0.0"
			}
		}
		err := finding.Verdict(cluster.Refusals(c))
		if want := "to keep the pods running, revert spec.network; to apply the change anyway, which terminates all pods, run on each node: sh -c \"" + end + "\"; then run: clusterctl up spec.yaml"; (err == nil) != (end == "") ||
			err != nil && !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%q: error %v, want %q", lines, err, want)
		}
	}
}

// TestWhatPodsHaveOfTheNetworkStays while they run: addresses of the former range, and the domain in their tokens and resolv.conf.
func TestWhatPodsHaveOfTheNetworkStays(t *testing.T) {
	for want, edit := range map[string]func(*cluster.Model){
		"revert to spec.network.podCIDR: 10.99.0.0/16":       func(c *cluster.Model) { c.Live.PodCIDR = "10.99.0.0/16" },
		"revert to spec.network.clusterDomain: k8s.internal": func(c *cluster.Model) { c.Live.ClusterDomain = "k8s.internal" },
		"revert to spec.network.nodeMask: 25":                func(c *cluster.Model) { c.Live.NodeMask = 25 },
	} {
		c := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 1, ""), phasetest.NewSecrets(t))
		network := c.Spec.Spec.Network
		c.Live.ServiceCIDR, c.Live.PodCIDR, c.Live.ClusterDomain, c.Live.NodeMask = network.ServiceCIDR, network.PodCIDR, network.ClusterDomain, network.NodeMask-1
		edit(c)
		if refused := cluster.Refusals(c); len(refused) != 1 || refused[0].Remedy.String() != want {
			t.Errorf("refused %+v, want %q alone", refused, want)
		}
	}
}
