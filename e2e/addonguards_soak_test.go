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

const guardAddons = "  addons:\n    storage: local-path\n"

// chartGuardsHoldWithControllers has the cases that need a garbage collector, volumes or webhook pods. TestHelmReleases has the others.
func chartGuardsHoldWithControllers(t *testing.T, c *harness.Cluster) {
	charts := filepath.Join(filepath.Dir(c.Spec), "charts")
	if err := errors.Join(os.RemoveAll(charts), os.CopyFS(charts, os.DirFS("testdata/guards"))); err != nil {
		t.Fatal(err)
	}
	c.ImportImage(t, trueWorker)
	renameKeepsOwnedVolumes(t, c)
	chartWaitsForItsWebhook(t, c)
}

// withCharts sets the charts at the end of the spec, and runs up or plan.
func withCharts(t *testing.T, c *harness.Cluster, charts, command string, flags ...string) harness.Result {
	t.Helper()
	text, err := os.ReadFile(c.Spec)
	if err != nil {
		t.Fatal(err)
	}
	rest, _, _ := strings.Cut(string(text), guardAddons)
	c.Write(t, rest+guardAddons+"    charts: ["+charts+"]\n")
	if command == "up" {
		flags = append(flags, "--yes")
	}
	return c.CLI(t, append([]string{command, c.Spec}, flags...)...)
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

func chartWaitsForItsWebhook(t *testing.T, c *harness.Cluster) {
	const entry = "{name: pools, chart: charts/webhook, values: {value: %s}}"
	for _, value := range []string{"first", "second"} { // The pod keeps its first certificate.
		withCharts(t, c, fmt.Sprintf(entry, value), "up").Exits(t, 0)
		wantField(t, c, "pools.example.com/pools", ".value", value)
	}
	withCharts(t, c, fmt.Sprintf(entry, "denied"), "plan").Exits(t, 1).Says(t, "pools.example.com", "denied")
	withCharts(t, c, "", "up").Exits(t, 0)
}
