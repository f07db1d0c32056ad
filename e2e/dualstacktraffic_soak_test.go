//go:build soak

package e2e

import (
	"context"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/e2e/harness"
)

func deployWeb(t *testing.T, c *harness.Cluster) {
	c.ImportImage(t, c.Inventory(t).Names()...)
	c.Kubectl(t, "apply", "--filename", harness.Manifest(t, "families.yaml"))
}

// webPods returns two ready pods on different nodes.
func webPods(t *testing.T, c *harness.Cluster) (client, server corev1.Pod) {
	t.Helper()
	c.Kubectl(t, "rollout", "status", "daemonset/web", "--timeout=2m")
	pods := c.Pods(t, c.Client(t), "app=web")
	if len(pods) < 2 {
		t.Fatalf("%d pods run", len(pods))
	}
	return pods[0], pods[1]
}

func podGets(t *testing.T, c *harness.Cluster, pod corev1.Pod, address string, port int) harness.Result {
	t.Helper()
	return c.CLI(t, "kubectl", c.Spec, "--", "exec", pod.Name, "--", "/testpod", "get", components.URL("http", address, port)+"/hostname")
}

func awaitWeb(t *testing.T, c *harness.Cluster, client corev1.Pod, address string, port int) {
	t.Helper()
	harness.Eventually(t, time.Minute, client.Name+" reaches "+address, func(context.Context) error {
		if r := podGets(t, c, client, address, port); !strings.HasPrefix(r.Stdout, "web-") {
			return fmt.Errorf("%s%s", r.Stdout, r.Stderr)
		}
		return nil
	})
}

func podsConnectInEachFamily(t *testing.T, c *harness.Cluster) {
	client, server := webPods(t, c)
	for _, a := range server.Status.PodIPs {
		awaitWeb(t, c, client, a.IP, 8080)
	}
}

// trafficFlows checks pods, full-size packets, Services, DNS and NodePorts in each family.
func trafficFlows(t *testing.T, c *harness.Cluster, families int) {
	podsConnectInEachFamily(t, c)
	client, server := webPods(t, c)
	services := c.Client(t).CoreV1()
	web, err := services.Services("default").Get(t.Context(), "web", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	dns, err := services.Services("kube-system").Get(t.Context(), "kube-dns", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if len(server.Status.PodIPs) != families || len(web.Spec.ClusterIPs) != families || len(dns.Spec.ClusterIPs) != families {
		t.Fatalf("want %d addresses each: pod %v, Service %s, cluster DNS %s", families, server.Status.PodIPs, web.Spec.ClusterIPs, dns.Spec.ClusterIPs)
	}
	for _, a := range server.Status.PodIPs {
		fullSizePacketArrives(t, c, client, server, netip.MustParseAddr(a.IP))
	}
	for _, address := range web.Spec.ClusterIPs {
		awaitWeb(t, c, client, address, 80)
	}
	for i, address := range web.Spec.ClusterIPs {
		// After a restart of the API server, a DNS pod can take a minute to watch Services again, and it caches the failure.
		harness.Eventually(t, 2*time.Minute, "the Service's name resolves to "+address, func(context.Context) error {
			if r := c.CLI(t, "kubectl", c.Spec, "--", "exec", client.Name, "--", "/testpod", "resolve", "web.default.svc.cluster.local."); !strings.Contains(r.Stdout, address) {
				return fmt.Errorf("%s%s", r.Stdout, r.Stderr)
			}
			return nil
		})
		inPodNetwork(t, c, client, "timeout 10 bash -c ': >/dev/tcp/"+dns.Spec.ClusterIPs[i]+"/53'")
	}
	for _, h := range c.Inventory(t).Hosts {
		for _, a := range h.Addresses() {
			harness.AwaitPage(t, components.URL("http", a.String(), 30080)+"/hostname", "web-")
		}
	}
}

// inPodNetwork runs a command of the host in a pod's network namespace.
func inPodNetwork(t *testing.T, c *harness.Cluster, pod corev1.Pod, command string) string {
	t.Helper()
	_, id, _ := strings.Cut(pod.Status.ContainerStatuses[0].ContainerID, "://")
	return strings.TrimSpace(c.Shell(t, pod.Spec.NodeName, `nsenter --net --target "$(crictl inspect --output go-template --template '{{.info.pid}}' `+id+`)" `+command))
}

// fullSizePacketArrives sends one UDP packet of the pod's MTU to a closed port. It is not repeated, so path MTU discovery
// cannot hide an MTU that is too large.
func fullSizePacketArrives(t *testing.T, c *harness.Cluster, client, server corev1.Pod, to netip.Addr) {
	const mtu = 1500 - 70
	if got := c.Exec(t, client.Name, "read", "/sys/class/net/eth0/mtu"); got != strconv.Itoa(mtu) {
		t.Errorf("the pod has MTU %s, want %d", got, mtu)
	}
	headers, counter := 28, "UdpNoPorts"
	if to.Is6() {
		headers, counter = 48, "Udp6NoPorts"
	}
	count := func() string { return inPodNetwork(t, c, server, "nstat --ignore --noupdate --zeros "+counter) }
	before := count()
	inPodNetwork(t, c, client, fmt.Sprintf("bash -c 'dd if=/dev/zero bs=%d count=1 status=none >/dev/udp/%s/9'", mtu-headers, to))
	harness.Eventually(t, 10*time.Second, "a full-size packet arrives at "+to.String(), func(context.Context) error {
		if now := count(); now == before {
			return fmt.Errorf("unchanged: %s", now)
		}
		return nil
	})
}
