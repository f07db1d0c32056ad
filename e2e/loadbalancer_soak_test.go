//go:build soak

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

const (
	ingressAddress = "10.89.238.200"
	serviceAddress = "10.89.238.201"
	poolLine       = "    loadBalancer: {addresses: [" + ingressAddress + "-" + serviceAddress + "]}\n"
)

func newLoadBalancerCluster(t *testing.T, cni string, workers int) *harness.Cluster {
	c := harness.NewCluster(t, "lb", fmt.Sprintf(`apiVersion: clusterctl/v1alpha1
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
`, harness.KubernetesVersion, workers, cni)+poolLine)
	buildBundle(t, harness.KubernetesVersion, "--with", "ingress,loadbalancer")
	return c
}

// TestLoadBalancer connects from this machine, which is on the hosts' network but is not a node.
func TestLoadBalancer(t *testing.T) {
	c := newLoadBalancerCluster(t, "flannel", 2)
	c.Edit(t, ingressAddress, "10.89.238.20")
	c.CLI(t, "plan", c.Spec).Exits(t, 3).Says(t, "spec.addons.loadBalancer.addresses[0]", "an address of lb-w-1")
	c.Edit(t, "10.89.238.20-", ingressAddress+"-")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	servesOutside(t, c)

	holder := c.Kubectl(t, "get", "servicel2statuses", "--namespace=metallb-system", "--selector=metallb.io/service-name=traefik", "--output=jsonpath={.items[*].status.node}")
	c.PowerOff(t, holder)
	began := time.Now()
	harness.AwaitPage(t, "http://"+ingressAddress+"/", "404 page not found")
	t.Logf("the address left %s after %s", holder, time.Since(began).Round(100*time.Millisecond))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)

	c.Edit(t, poolLine, "")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	if left := c.Kubectl(t, "get", "crds,clusterroles", "--output=name"); strings.Contains(left, "metallb") {
		t.Errorf("MetalLB was not removed:\n%s", left)
	}
	if got := c.Kubectl(t, "get", "service", "traefik", "--namespace=kube-system", "--output=jsonpath={.spec.type}"); got != "ClusterIP" {
		t.Errorf("the ingress Service has type %s", got)
	}
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

func TestOperationsWithACustomCNI(t *testing.T) {
	c := newLoadBalancerCluster(t, "none", 1)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	if got := c.Kubectl(t, "get", "node", "lb-w-1", "--output=jsonpath={.status.capacity.pods}"); got != "40" {
		t.Errorf("the worker has room for %s pods", got)
	}
	for _, name := range c.Inventory(t).Names() { // No pod of this test connects to a pod on another node.
		pods := c.Kubectl(t, "get", "node", name, "--output=jsonpath={.spec.podCIDR}")
		c.ShellInput(t, name, "mkdir -p /etc/cni/net.d && cat >/etc/cni/net.d/10-custom.conflist", `{"cniVersion": "1.0.0", "name": "custom", "plugins": [
			{"type": "bridge", "isDefaultGateway": true, "ipMasq": true, "ipMasqBackend": "nftables", "ipam": {"type": "host-local", "subnet": "`+pods+`"}}]}`)
	}
	t.Run("PrometheusScrapesTheControlPlane", func(t *testing.T) { prometheusScrapes(t, c) })
	servesOutside(t, c)
	c.CLI(t, "reboot", c.Spec, "--yes").Exits(t, 0)
	harness.AwaitPage(t, "http://"+ingressAddress+"/hostname", "shop-")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}

// servesOutside publishes a pod through the ingress add-on and through a Service of type LoadBalancer.
func servesOutside(t *testing.T, c *harness.Cluster) {
	c.ImportImage(t, c.Inventory(t).Names()...)
	c.Kubectl(t, "create", "deployment", "shop", "--image=localhost/clusterctl-testpod:1")
	c.Kubectl(t, "create", "ingress", "shop", "--rule=/hostname=shop:81")
	harness.AwaitPage(t, "http://"+ingressAddress+"/", "404 page not found")
	c.Kubectl(t, "expose", "deployment", "shop", "--type=LoadBalancer", "--port=81", "--target-port=8080", `--overrides={"spec": {"externalTrafficPolicy": "Local"}}`)
	harness.AwaitPage(t, "http://"+serviceAddress+":81/hostname", "shop-")
	harness.AwaitPage(t, "http://"+ingressAddress+"/hostname", "shop-")
	c.Kubectl(t, "wait", "ingress/shop", "--for=jsonpath={.status.loadBalancer.ingress[0].ip}="+ingressAddress)
}
