//go:build soak

package e2e

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

const guardsHost = "e2e-guards-cp-1"

const guardsSpec = `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-guards}
spec:
  kubernetes: {version: ` + harness.KubernetesVersion + `}
  provider: {local: {subnet: 10.89.87.0/24}}
  controlPlane: {replicas: 1, schedulable: true}
  addons:
    metrics: none
    storage: local-path
`

// TestAddonGuardsOnACluster changes charts on a cluster with a garbage collector, volumes and webhook pods.
func TestAddonGuardsOnACluster(t *testing.T) {
	c := harness.NewCluster(t, "e2e-guards", guardsSpec, "PASSWORD=hunter2-S3cret")
	charts := filepath.Join(filepath.Dir(c.Spec), "charts")
	if err := errors.Join(os.RemoveAll(charts), os.CopyFS(charts, os.DirFS("testdata/guards"))); err != nil {
		t.Fatal(err)
	}
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.ImportImage(t, guardsHost)
	c.Run(t, []harness.Scenario{
		{Name: "RenameKeepsOwnedVolumes", Run: renameKeepsOwnedVolumes},
		{Name: "RejectedUpgradeChangesNothing", Run: rejectedUpgradeChangesNothing},
		{Name: "FormerSecretStaysHidden", Run: formerSecretStaysHidden},
		{Name: "SubchartCRDBlocksDeleteHooks", Run: subchartCRDBlocksDeleteHooks},
		{Name: "UnservedVersionDoesNotBlock", Run: unservedVersionDoesNotBlock},
		{Name: "CRDOfAnotherReleaseStays", Run: crdOfAnotherReleaseStays},
		{Name: "ChartWaitsForItsWebhook", Run: chartWaitsForItsWebhook},
	})
}

// withCharts sets the spec's charts and runs up or plan.
func withCharts(t *testing.T, c *harness.Cluster, charts, command string, flags ...string) harness.Result {
	t.Helper()
	c.Write(t, guardsSpec+"    charts: ["+charts+"]\n")
	if command == "up" {
		flags = append(flags, "--yes")
	}
	return c.CLI(t, append([]string{command, c.Spec}, flags...)...)
}

func applyObject(t *testing.T, c *harness.Cluster, manifest string) {
	t.Helper()
	harness.Command{Args: []string{"kubectl", c.Spec, "--", "apply", "--filename=-"}, Stdin: manifest}.Run(t).Exits(t, 0)
}

func wantField(t *testing.T, c *harness.Cluster, object, path, want string) {
	t.Helper()
	if got := c.Kubectl(t, "get", object, "--ignore-not-found", "--output=jsonpath={"+path+"}"); got != want {
		t.Errorf("%s has %s %q, want %q", object, path, got, want)
	}
}

func renameKeepsOwnedVolumes(t *testing.T, c *harness.Cluster) {
	withCharts(t, c, "{name: logs, chart: charts/database, values: {replicas: 1}}", "up").Exits(t, 0)
	harness.Command{Args: []string{"kubectl", c.Spec, "--", "exec", "-i", "logs-0", "--", "/testpod", "write", "/data/text"}, Stdin: "kept"}.Run(t).Exits(t, 0)
	withCharts(t, c, "{name: loki, chart: charts/database}", "up").Exits(t, 0).Says(t, "StatefulSet default/logs is no longer in the spec", "default/data-logs-0")
	wantField(t, c, "pvc/data-logs-0", ".metadata.deletionTimestamp", "")
	if got := c.Exec(t, "logs-0", "read", "/data/text"); got != "kept" {
		t.Errorf("the volume holds %q", got)
	}
	withCharts(t, c, "", "up", "--purge").Exits(t, 0)
	harness.Eventually(t, time.Minute, "the garbage collector has deleted the PVC", func(context.Context) error {
		if left := c.Kubectl(t, "get", "pvc", "--output=name"); left != "" {
			return errors.New(left)
		}
		return nil
	})
}

func rejectedUpgradeChangesNothing(t *testing.T, c *harness.Cluster) {
	const larger = "{name: db, chart: charts/database, values: {size: 2Gi}}"
	withCharts(t, c, "{name: db, chart: charts/database}", "up").Exits(t, 0)
	for _, command := range []string{"plan", "up"} {
		withCharts(t, c, larger, command).Exits(t, 1).Says(t, "spec.volumeClaimTemplates", "revert the change", "delete statefulset db --namespace default --cascade=orphan")
	}
	wantField(t, c, "configmap/db", ".data.size", "1Gi")
	wantField(t, c, "secret/sh.helm.release.v1.db.v2", ".metadata.name", "")

	// The rejection does not block the repair of a host, and still leaves the release unchanged.
	c.Shell(t, guardsHost, "systemctl stop kube-scheduler")
	withCharts(t, c, larger, "up").Exits(t, 1).Says(t, "--cascade=orphan")
	c.Shell(t, guardsHost, "systemctl is-active kube-scheduler")
	wantField(t, c, "configmap/db", ".data.size", "1Gi")

	c.Kubectl(t, "delete", "statefulset", "db", "--cascade=orphan")
	withCharts(t, c, larger, "up").Exits(t, 0)
	wantField(t, c, "configmap/db", ".data.size", "2Gi")
	withCharts(t, c, "", "up").Exits(t, 0)
}

func formerSecretStaysHidden(t *testing.T, c *harness.Cluster) {
	const plain = "{name: app, chart: charts/database}"
	withCharts(t, c, "{name: app, chart: charts/database, secretValues: {password: PASSWORD}}", "up").Exits(t, 0)
	for _, args := range [][]string{{"plan", "--output=markdown"}, {"plan", "--output=json"}, {"up"}} {
		if r := withCharts(t, c, plain, args[0], args[1:]...).Exits(t, 0).Says(t, "data.config differs"); strings.Contains(r.Stdout+r.Stderr, "hunter2") {
			t.Errorf("%v prints the former password:\n%s%s", args, r.Stdout, r.Stderr)
		}
	}
	withCharts(t, c, "", "up").Exits(t, 0)
}

func subchartCRDBlocksDeleteHooks(t *testing.T, c *harness.Cluster) {
	withCharts(t, c, "{name: operator, chart: charts/operator}", "up").Exits(t, 0)
	applyObject(t, c, "apiVersion: example.com/v1\nkind: Database\nmetadata: {name: orders}")
	withCharts(t, c, "", "plan").Exits(t, 0).Says(t, "databases.example.com custom resources")
	withCharts(t, c, "", "up").Exits(t, 0)
	wantField(t, c, "configmap/cleanup-ran", ".metadata.name", "")
	withCharts(t, c, "", "up", "--purge").Exits(t, 0)
	c.Kubectl(t, "delete", "configmap", "cleanup-ran")
}

func unservedVersionDoesNotBlock(t *testing.T, c *harness.Cluster) {
	withCharts(t, c, "{name: api, chart: charts/routes-1}", "up").Exits(t, 0)
	withCharts(t, c, "{name: api, chart: charts/routes-2}", "up").Exits(t, 0)
	wantField(t, c, "routes.v1.example.com/api", ".auth", "token")
	withCharts(t, c, "", "up").Exits(t, 0)
	wantField(t, c, "crd/routes.example.com", ".metadata.name", "")
}

func crdOfAnotherReleaseStays(t *testing.T, c *harness.Cluster) {
	c.Kubectl(t, "apply", "--filename", harness.Manifest(t, "guards/routes-2/crds/routes.yaml"))
	c.Kubectl(t, "annotate", "crd/routes.example.com", "meta.helm.sh/release-name=gateway", "meta.helm.sh/release-namespace=edge")
	c.Kubectl(t, "wait", "crd/routes.example.com", "--for=condition=Established")
	applyObject(t, c, "apiVersion: example.com/v1\nkind: Route\nmetadata: {name: tenant}\nauth: token")
	withCharts(t, c, "{name: api, chart: charts/routes-1, values: {route: false}}", "up").Exits(t, 0).Says(t, "edge/gateway")
	wantField(t, c, "routes.example.com/tenant", ".auth", "token")
	withCharts(t, c, "", "up").Exits(t, 0)
	c.Kubectl(t, "delete", "crd/routes.example.com")
}

func chartWaitsForItsWebhook(t *testing.T, c *harness.Cluster) {
	const entry = "{name: pools, chart: charts/webhook, values: {value: %s}}"
	for _, value := range []string{"first", "second"} { // The pod keeps its first certificate.
		withCharts(t, c, fmt.Sprintf(entry, value), "up").Exits(t, 0)
		wantField(t, c, "pools.example.com/pools", ".value", value)
	}
	withCharts(t, c, fmt.Sprintf(entry, "denied"), "plan").Exits(t, 1).Says(t, "pools.example.com", "denied")
	withCharts(t, c, "", "up").Exits(t, 0)
}
