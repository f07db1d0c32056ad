//go:build soak

package e2e

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"clusterctl/components/release"
	"clusterctl/e2e/harness"
)

// TestControlPlaneFilesAndLongNodeNames uses a scheduler profile, an admission plugin and an audit webhook on hosts
// whose names have dots and the maximum length.
func TestControlPlaneFilesAndLongNodeNames(t *testing.T) {
	plane := strings.Repeat(strings.Repeat("c", 60)+".", 4) + "corp.test"
	const worker = "node1.internal"
	rack := harness.NewRack(t, "hs-files-hosts")
	inv := rack.Machines(t, "plane")
	gateway := strings.TrimSuffix(rack.Layout.Spec.Provider.Local.Subnet, "0/24") + "1"
	var audited atomic.Bool
	url, ca := startAuditWebhook(t, gateway, &audited)

	const fields = ", schedulerConfigPath: scheduler.yaml, admissionConfigPath: admission.yaml, auditWebhook: {configPath: audit.yaml, caPath: audit.crt}"
	text := strings.NewReplacer("{name: plane,", "{name: "+plane+",", "{name: "+inv.Workers()[0].Name+",", "{name: "+worker+",",
		harness.KubernetesVersion, harness.KubernetesVersion+fields).Replace(rack.Spec("hs-files", inv))
	c := harness.NewCluster(t, "hs-files", text)
	write := func(name, content string) {
		if err := os.WriteFile(filepath.Join(filepath.Dir(c.Spec), name), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const scheduler = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\nprofiles: [{schedulerName: default-scheduler}, {schedulerName: packing"
	write("scheduler.yaml", scheduler+", plugins: {score: {enabled: [{name: NoSuchPlugin}]}}}]")
	write("admission.yaml", `apiVersion: apiserver.config.k8s.io/v1
kind: AdmissionConfiguration
plugins: [{name: PodNodeSelector, configuration: {podNodeSelectorPluginConfig: {default: "kubernetes.io/os=linux"}}}]`)
	write("audit.yaml", `apiVersion: v1
kind: Config
current-context: a
clusters: [{name: a, cluster: {server: "`+url+`"}}]
contexts: [{name: a, context: {cluster: a}}]`)
	write("audit.crt", string(ca))
	c.CLI(t, "plan", c.Spec).Exits(t, 1).Says(t, "spec.kubernetes.schedulerConfigPath", "NoSuchPlugin")

	write("scheduler.yaml", scheduler+"}]")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	c.Kubectl(t, "get", "node", plane, worker)
	for _, node := range []string{plane, worker} { // The API server verifies the kubelet's certificate.
		c.Kubectl(t, "get", "--raw", "/api/v1/nodes/"+node+"/proxy/healthz")
	}
	c.Kubectl(t, "run", "packed", "--image="+release.NewFormat().ImageName(release.PauseImage), `--overrides={"spec":{"schedulerName":"packing"}}`)
	c.Kubectl(t, "wait", "pod/packed", "--for=jsonpath={.spec.nodeName}="+worker, "--timeout=60s")
	c.CLI(t, "kubectl", c.Spec, "--", "run", "other", "--image="+release.NewFormat().ImageName(release.PauseImage), `--overrides={"spec":{"nodeSelector":{"disk":"ssd"}}}`).
		Exits(t, 1).Says(t, "pod node label selector labels conflict with its namespace whitelist")
	harness.Eventually(t, time.Minute, "the webhook has received the pod's audit event", func(context.Context) error {
		if !audited.Load() {
			return errors.New("no event")
		}
		return nil
	})
	c.Shell(t, plane, "systemctl start etcd-backup")
	c.CLI(t, "etcd", "restore", c.Spec, "--from", plane+":latest", "--verify-only").Exits(t, 0)
	c.CLI(t, "status", c.Spec).Exits(t, 0)
	c.CLI(t, "support-bundle", c.Spec, "--file", filepath.Join(t.TempDir(), "support.tar.gz")).Exits(t, 0)

	c.Edit(t, fields, "")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	if left := c.Shell(t, plane, "grep -rlE 'packing|PodNodeSelector|"+url+"' /etc/kubernetes || true"); left != "" {
		t.Errorf("files that left the spec are still on the host: %s", left)
	}
}
