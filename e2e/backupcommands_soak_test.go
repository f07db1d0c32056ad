//go:build soak

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
	"clusterctl/phases/backup/extract"
	"clusterctl/phases/backup/rehearsal"
)

// largeValue makes an object so large that an extraction reads it twice.
var largeValue = strings.Repeat("x", 5000)

// TestBackupCopy runs the commands that start a copy of the control plane, while the cluster has webhooks on loopback.
//
//suite:make older-bundle
//suite:make former-bundle
func TestBackupCopy(t *testing.T) {
	t.Parallel()
	c := harness.NewRehearsalCluster(t, "e2e-copy", "10.89.83.0/24")
	addLoopbackWebhooks(t, c)
	c.ImportImage(t, "e2e-copy-cp-1")
	c.Kubectl(t, "apply", "-f", harness.Manifest(t, "extract.yaml"))
	c.Kubectl(t, "-n", "orders", "rollout", "status", "deployment/web", "--timeout=180s")
	applySettings(t, c, `, "debug": "1"`)
	c.Kubectl(t, "-n", "orders", "create", "configmap", "odd", "--from-literal=kept=\x7f\u0085")
	c.Kubectl(t, "-n", "orders", "create", "configmap", "large", "--from-literal=text="+largeValue)
	c.CLI(t, "etcd", "backup", c.Spec).Exits(t, 0)
	c.Run(t, []harness.Scenario{
		{Name: "KubectlOnlyReads", Run: kubectlReadsABackup},
		{Name: "ExtractRecoversANamespace", Run: extractRecoversANamespace},
		{Name: "RehearsalNamesARemovedAPI", Run: rehearsalNamesARemovedAPI},
	})
}

// addLoopbackWebhooks fails the test if anything connects to them. The cluster's own API server has another loopback.
func addLoopbackWebhooks(t *testing.T, c *harness.Cluster) {
	webhook := httptest.NewUnstartedServer(http.NotFoundHandler())
	webhook.Config.ConnState = func(net.Conn, http.ConnState) { t.Error("a webhook on loopback received a connection") }
	webhook.Start()
	t.Cleanup(webhook.Close)
	manifest, err := os.ReadFile(harness.Manifest(t, "loopback-webhooks.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	create := []string{"kubectl", c.Spec, "--", "create", "-f", "-"}
	harness.Command{Args: create, Stdin: strings.ReplaceAll(string(manifest), "ADDRESS", webhook.Listener.Addr().String())}.Run(t).Exits(t, 0)
	harness.Eventually(t, time.Minute, "a custom resource is accepted", func(context.Context) error {
		if r := (harness.Command{Args: create, Stdin: `{"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "one"}}`}).Run(t); r.Code != 0 {
			return errors.New(r.Stderr)
		}
		return nil
	})
}

func kubectlReadsABackup(t *testing.T, c *harness.Cluster) {
	c.CLI(t, "kubectl", c.Spec, "--from", "latest", "--", "-n", "orders", "get", "secret/login", "widgets.v1beta1.example.com/one", "-o", "yaml").
		Exits(t, 1).Says(t, "password: c3dvcmRmaXNo", "widgets.example.com in versions other than v1", "connection refused")
	c.CLI(t, "kubectl", c.Spec, "--from", "latest", "--", "delete", "namespace", "orders").Exits(t, 1).Says(t, "Forbidden", "read-only")
}

func extractRecoversANamespace(t *testing.T, c *harness.Cluster) {
	c.Shell(t, "e2e-copy-cp-1", "echo 42 >/var/tmp/orders/count && chmod 644 /var/tmp/orders/count")
	c.Kubectl(t, "delete", "namespace", "orders", "--wait=false")
	c.Kubectl(t, "create", "configmap", "later")
	path := filepath.Join(t.TempDir(), "orders.yaml")
	result := harness.Decode[struct {
		Schema, Cluster, Path string
		extract.Result
	}](t, c.CLI(t, "etcd", "extract", c.Spec, "--from", "latest", "-n", "orders", "--to", path, "-o", "json").Exits(t, 0))
	if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o600 || len(result.Volumes) != 1 {
		t.Fatalf("file %v, %v; volumes %v", info, err, result.Volumes)
	}
	c.Kubectl(t, "wait", "--for=delete", "namespace/orders", "--timeout=180s")
	c.Kubectl(t, "wait", "--for=jsonpath={.status.phase}=Released", "pv/orders", "--timeout=180s")

	c.Kubectl(t, "patch", "pv", "orders", "--type=json", "--patch", result.Volumes[0].Patch)
	c.CLI(t, "etcd", "import", c.Spec, path).Exits(t, 0)
	c.CLI(t, "etcd", "import", c.Spec, path).Exits(t, 0)

	c.Kubectl(t, "-n", "orders", "rollout", "status", "deployment/web", "--timeout=180s")
	c.CLI(t, "kubectl", c.Spec, "--", "-n", "orders", "exec", "deployment/web", "--", "/testpod", "read", "/data/count").Exits(t, 0).Says(t, "42")
	c.CLI(t, "kubectl", c.Spec, "--", "-n", "orders", "get", "secret/login", "-o", "yaml").Exits(t, 0).Says(t, "c3dvcmRmaXNo")
	c.Kubectl(t, "get", "configmap", "later")
	if got := c.Kubectl(t, "-n", "orders", "get", "configmap/large", "-o", "jsonpath={.data.text}"); got != largeValue {
		t.Errorf("the large ConfigMap has %d bytes, want %d", len(got), len(largeValue))
	}
	values := func() string {
		return c.Kubectl(t, "-n", "orders", "get", "--allow-missing-template-keys", "cm/odd", "cm/ssa-true", "cm/ssa-false", "-o", "jsonpath={range .items[*]}[{.data.kept}{.data.debug}]{end}")
	}
	imported := values()
	applySettings(t, c, "")
	if edited := values(); imported != "[\x7f\u0085][11][11]" || edited != "[\x7f\u0085][1][1]" {
		t.Errorf("the values are %q after the import, and %q after a field was removed", imported, edited)
	}
	c.Kubectl(t, "apply", "-f", path) // client-side, and on existing objects
}

// applySettings applies one ConfigMap on the server side and one on the client side.
func applySettings(t *testing.T, c *harness.Cluster, more string) {
	for _, ssa := range []string{"true", "false"} {
		harness.Command{Args: []string{"kubectl", c.Spec, "--", "-n", "orders", "apply", "--server-side=" + ssa, "--field-manager=chart", "-f", "-"},
			Stdin: `{"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "ssa-` + ssa + `"}, "data": {"kept": "1"` + more + `}}`}.Run(t).Exits(t, 0)
	}
}

func rehearsalNamesARemovedAPI(t *testing.T, c *harness.Cluster) {
	c.Edit(t, harness.AlphaSchedulingArgs, "")
	var plan struct{ Rehearsal rehearsal.Report }
	out := c.CLI(t, "upgrade", "plan", c.Spec, "--to", harness.FormerVersion, "--rehearse", "-o", "json").Exits(t, 7).Stdout
	if err := json.Unmarshal([]byte(out), &plan); err != nil {
		t.Fatal(err)
	}
	r := plan.Rehearsal
	if len(r.Findings) != 1 || r.Findings[0].APIVersion != "scheduling.k8s.io/v1alpha2" || r.Findings[0].Name != "training" || r.Workloads < 3 {
		t.Errorf("rehearsal: %+v", r)
	}
}
