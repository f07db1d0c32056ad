//go:build soak

package e2e

import (
	"fmt"
	"testing"

	"clusterctl/e2e/harness"
	"clusterctl/pki"
)

// prometheusScrapes runs Debian's Prometheus against a cluster with one control-plane host. That build has no Kubernetes
// discovery, so the test copies the targets from the EndpointSlices.
func prometheusScrapes(t *testing.T, c *harness.Cluster) {
	const address = "127.0.0.1:29091"
	server := harness.NewExternalServer(t)
	server.Run("sh", "-c", "apt-get download prometheus && dpkg --extract prometheus_*.deb .")
	c.Kubectl(t, "create", "serviceaccount", "prometheus")
	c.Kubectl(t, "create", "clusterrolebinding", "prometheus", "--clusterrole=system:monitoring", "--serviceaccount=default:prometheus")
	server.Write("token", c.Kubectl(t, "create", "token", "prometheus"))
	server.Write("ca.crt", string(c.Secrets(t).Trusted(pki.ClusterCA)))
	target := func(component string) string {
		return c.Kubectl(t, "get", "endpointslice", component+"-metrics", "--namespace=kube-system", "--output=jsonpath={.endpoints[0].addresses[0]}:{.ports[0].port}")
	}
	server.Write("prometheus.yml", fmt.Sprintf(`global: {scrape_interval: 3s}
scrape_configs:
- {job_name: etcd, static_configs: [{targets: [%q]}]}
- {job_name: control-plane, scheme: https, authorization: {credentials_file: token}, tls_config: {ca_file: ca.crt}, static_configs: [{targets: [%q, %q]}]}
`, target("etcd"), target("kube-scheduler"), target("kube-controller-manager")))
	server.Start("usr/bin/prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address="+address)
	harness.AwaitPage(t, "http://"+address+"/api/v1/query?query=sum(up)", `,"3"]`)
}
