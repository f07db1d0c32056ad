//go:build soak

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"clusterctl/e2e/harness"
	"clusterctl/pki"
)

// monitoringExample is the part of examples/monitoring that works without the chart and its operator.
type monitoringExample struct {
	Spec       json.RawMessage
	Prometheus struct {
		PrometheusSpec struct{ AdditionalScrapeConfigs json.RawMessage }
	}
	NodeExporter struct{ ExtraArgs []string } `json:"prometheus-node-exporter"`
}

// TestMonitoringRaisesTheShippedAlerts runs Debian's Prometheus and node exporter. The exporter sees the host as it does in
// the pod of kube-prometheus-stack.
func TestMonitoringRaisesTheShippedAlerts(t *testing.T) {
	const plane, prometheus = "e2e-alerts-cp-1", "127.0.0.1:29092"
	var example monitoringExample
	for _, name := range []string{"values.yaml", "rules.yaml"} {
		text, err := os.ReadFile("../examples/monitoring/" + name)
		if err == nil {
			err = yaml.Unmarshal(text, &example)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	c := harness.NewCluster(t, "e2e-alerts", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-alerts}
spec:
  kubernetes: {version: `+harness.KubernetesVersion+`}
  provider: {local: {}}
  controlPlane: {replicas: 1, exposeMetrics: true}
  network: {exposeKubeProxyMetrics: true}
  addons: {metrics: none}
  etcd: {backupEvery: 1m}
`)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	server, programs := harness.NewExternalServer(t), t.TempDir()
	server.Run("sh", "-ec", `apt-get download prometheus prometheus-node-exporter victoria-metrics; for f in *.deb; do dpkg --extract $f "$0"; done`, programs)
	exporter, err := os.ReadFile(programs + "/usr/bin/prometheus-node-exporter")
	if err != nil {
		t.Fatal(err)
	}
	c.ShellInput(t, plane, "install /dev/stdin /usr/local/bin/exporter; mkdir -p /host/root", string(exporter))
	c.Shell(t, plane, "systemd-run -p User=nobody -p BindReadOnlyPaths=/:/host/root -p InaccessiblePaths=/var/lib/clusterctl /usr/local/bin/exporter '"+strings.Join(example.NodeExporter.ExtraArgs, "' '")+"'")
	address := c.Inventory(t).Hosts[0].Address
	server.Write("rules.yaml", string(example.Spec))
	server.Write("prometheus.yml", fmt.Sprintf(`{global: {scrape_interval: 2s, evaluation_interval: 2s}, rule_files: [rules.yaml],
		scrape_configs: [{job_name: node-exporter, static_configs: [{targets: ["%s:9100"]}]}]}`, address))
	server.Start(programs+"/usr/bin/prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address="+prometheus)

	c.Shell(t, plane, "systemctl start etcd-backup.service etcd-drill.service clusterctl-renewal.service; systemctl start etcd-drill.service")
	awaitQuery(t, prometheus, "clusterctl_backup_timestamp_seconds and on() clusterctl_proven_restore_keys and on() node_textfile_scrape_error == 0 unless on() ALERTS")
	c.Shell(t, plane, "systemctl stop etcd-backup.timer etcd-backup.service; truncate -s 4096 /var/lib/etcd/backups/etcd-*.db; ! systemctl start etcd-drill.service")
	awaitQuery(t, prometheus, `ALERTS{alertname="RestoreTestFailed",alertstate="firing"}`)
	discoversTheComponents(t, c, programs, example)
	awaitQuery(t, prometheus, `count(ALERTS{alertname=~"EtcdBackupMissed(OnHost)?",alertstate="firing"}) == 2`)
	awaitQuery(t, prometheus, "time() - clusterctl_backup_timestamp_seconds < 3 * 60")
}

// discoversTheComponents runs the scrape configurations with VictoriaMetrics, because Debian's Prometheus has no Kubernetes discovery.
func discoversTheComponents(t *testing.T, c *harness.Cluster, programs string, example monitoringExample) {
	const address = "127.0.0.1:29093"
	server := harness.NewExternalServer(t)
	c.Kubectl(t, "create", "serviceaccount", "prometheus")
	c.Kubectl(t, "create", "clusterrole", "discovery", "--verb=get,list,watch", "--resource=nodes,services,pods,endpointslices")
	for _, role := range []string{"discovery", "system:monitoring"} {
		c.Kubectl(t, "create", "clusterrolebinding", "prometheus-"+role, "--clusterrole="+role, "--serviceaccount=default:prometheus")
	}
	server.Write("token", c.Kubectl(t, "create", "token", "prometheus"))
	server.Write("ca.crt", string(c.Secrets(t).Trusted(pki.ClusterCA)))
	outside := strings.NewReplacer("/var/run/secrets/kubernetes.io/serviceaccount/", "", `"role":`,
		fmt.Sprintf(`"api_server": "https://%s:6443", "bearer_token_file": "token", "tls_config": {"ca_file": "ca.crt"}, "role":`, c.Inventory(t).Hosts[0].Address))
	server.Write("scrape.yaml", `{"global": {"scrape_interval": "5s"}, "scrape_configs": `+outside.Replace(string(example.Prometheus.PrometheusSpec.AdditionalScrapeConfigs))+"}")
	server.Start(programs+"/usr/bin/victoria-metrics", "-promscrape.config=scrape.yaml", "-storageDataPath=data", "-search.latencyOffset=1s", "-httpListenAddr="+address)
	awaitQuery(t, address, `count(sum by (job) (up{job=~"kube-(etcd|scheduler|controller-manager|proxy)"}) == 1) == 4`)
}

// awaitQuery waits until a PromQL expression has a result.
func awaitQuery(t *testing.T, server, expression string) {
	t.Helper()
	harness.Eventually(t, 3*time.Minute, expression, func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+server+"/api/v1/query?query="+url.QueryEscape(expression), nil)
		if err != nil {
			return err
		}
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		defer func() { _ = response.Body.Close() }()
		body, err := io.ReadAll(response.Body)
		if err == nil && !strings.Contains(string(body), `"value"`) {
			return fmt.Errorf("no result: %s", body)
		}
		return err
	})
}
