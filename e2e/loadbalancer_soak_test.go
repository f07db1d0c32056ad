//go:build soak

package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

const (
	ingressAddress = "10.89.238.200"
	serviceAddress = "10.89.238.201"
	poolLine       = "    loadBalancer: {addresses: [" + ingressAddress + "-" + serviceAddress + "]}\n"
)

func newLoadBalancerCluster(t *testing.T, cni string, workers int) *cluster {
	c := newCluster(t, "lb", fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: lb}
spec:
  kubernetes: {version: %s}
  provider: {local: {subnet: 10.89.238.0/24}}
  controlPlane: {replicas: 1, virtualIP: 10.89.238.2, exposeMetrics: true}
  workers: [{name: w, replicas: %d, kubeletConfig: {maxPods: 40}}]
  network: {cni: %s}
  addons:
    metrics: none
    ingress: traefik
`, kubernetesVersion, workers, cni)+poolLine)
	c.cli(t, "bundle", "build", "--kubernetes", kubernetesVersion, "--with", "ingress,loadbalancer").exits(t, 0)
	return c
}

// TestLoadBalancer connects from this machine, which is on the hosts' network but is not a node.
func TestLoadBalancer(t *testing.T) {
	c := newLoadBalancerCluster(t, "flannel", 2)
	c.edit(t, ingressAddress, "10.89.238.20")
	c.cli(t, "plan", c.spec).exits(t, 3).says(t, "spec.addons.loadBalancer.addresses[0]", "an address of lb-w-1")
	c.edit(t, "10.89.238.20-", ingressAddress+"-")
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0)
	servesOutside(t, c)

	holder := c.kubectl(t, "get", "servicel2statuses", "--namespace=metallb-system", "--selector=metallb.io/service-name=traefik", "--output=jsonpath={.items[*].status.node}")
	c.powerOff(t, holder)
	began := time.Now()
	awaitPage(t, "http://"+ingressAddress+"/", "404 page not found")
	t.Logf("the address left %s after %s", holder, time.Since(began).Round(100*time.Millisecond))
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)

	c.edit(t, poolLine, "")
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	if left := c.kubectl(t, "get", "crds,clusterroles", "--output=name"); strings.Contains(left, "metallb") {
		t.Errorf("MetalLB was not removed:\n%s", left)
	}
	if got := c.kubectl(t, "get", "service", "traefik", "--namespace=kube-system", "--output=jsonpath={.spec.type}"); got != "ClusterIP" {
		t.Errorf("the ingress Service has type %s", got)
	}
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0)
}

func TestOperationsWithACustomCNI(t *testing.T) {
	c := newLoadBalancerCluster(t, "none", 1)
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	if got := c.kubectl(t, "get", "node", "lb-w-1", "--output=jsonpath={.status.capacity.pods}"); got != "40" {
		t.Errorf("the worker has room for %s pods", got)
	}
	for _, name := range c.inventory(t).Names() { // No pod of this test connects to a pod on another node.
		pods := c.kubectl(t, "get", "node", name, "--output=jsonpath={.spec.podCIDR}")
		c.feed(t, name, "mkdir -p /etc/cni/net.d && cat >/etc/cni/net.d/10-custom.conflist", `{"cniVersion": "1.0.0", "name": "custom", "plugins": [
			{"type": "bridge", "isDefaultGateway": true, "ipMasq": true, "ipMasqBackend": "nftables", "ipam": {"type": "host-local", "subnet": "`+pods+`"}}]}`)
	}
	t.Run("PrometheusScrapesTheControlPlane", func(t *testing.T) { prometheusScrapes(t, c) })
	servesOutside(t, c)
	c.cli(t, "reboot", c.spec, "--yes").exits(t, 0)
	awaitPage(t, "http://"+ingressAddress+"/hostname", "shop-")
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0)
}

// servesOutside publishes a pod through the ingress add-on and through a Service of type LoadBalancer.
func servesOutside(t *testing.T, c *cluster) {
	c.importImage(t, c.inventory(t).Names()...)
	c.kubectl(t, "create", "deployment", "shop", "--image=localhost/clusterctl-testpod:1")
	c.kubectl(t, "create", "ingress", "shop", "--rule=/hostname=shop:81")
	awaitPage(t, "http://"+ingressAddress+"/", "404 page not found")
	c.kubectl(t, "expose", "deployment", "shop", "--type=LoadBalancer", "--port=81", "--target-port=8080", `--overrides={"spec": {"externalTrafficPolicy": "Local"}}`)
	awaitPage(t, "http://"+serviceAddress+":81/hostname", "shop-")
	awaitPage(t, "http://"+ingressAddress+"/hostname", "shop-")
	c.kubectl(t, "wait", "ingress/shop", "--for=jsonpath={.status.loadBalancer.ingress[0].ip}="+ingressAddress)
}

// awaitPage requests a URL from this machine until the response contains a text.
func awaitPage(t *testing.T, url, want string) {
	t.Helper()
	client := http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	eventually(t, 2*time.Minute, url+" responds with "+want, func(context.Context) error {
		response, err := client.Get(url)
		if err != nil {
			return err
		}
		defer func() { _ = response.Body.Close() }()
		body, err := io.ReadAll(response.Body)
		if err == nil && !strings.Contains(string(body), want) {
			return fmt.Errorf("%s: %s", response.Status, body)
		}
		return err
	})
}
