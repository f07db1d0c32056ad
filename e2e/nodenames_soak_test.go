//go:build soak

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/e2e/harness"
)

// TestLongNodeNames uses hosts whose names have dots and the maximum length.
func TestLongNodeNames(t *testing.T) {
	plane := strings.Repeat(strings.Repeat("c", 60)+".", 4) + "corp.test"
	const worker = "node1.internal"
	rack := harness.NewRack(t, "hs-files-hosts")
	inv := rack.Machines(t, "plane")
	text := strings.NewReplacer("{name: plane,", "{name: "+plane+",", "{name: "+inv.Workers()[0].Name+",", "{name: "+worker+",").Replace(rack.Spec("hs-files", inv))
	c := harness.NewCluster(t, "hs-files", text)
	t.Run("PlanNamesAnUnknownSchedulerPlugin", func(t *testing.T) {
		const config = "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\nprofiles: [{plugins: {score: {enabled: [{name: NoSuchPlugin}]}}}]"
		if err := os.WriteFile(filepath.Join(filepath.Dir(c.Spec), "scheduler.yaml"), []byte(config), 0o600); err != nil {
			t.Fatal(err)
		}
		defer c.Write(t, text)
		c.Edit(t, harness.KubernetesVersion, harness.KubernetesVersion+", schedulerConfigPath: scheduler.yaml")
		c.CLI(t, "plan", c.Spec).Exits(t, 1).Says(t, "spec.kubernetes.schedulerConfigPath", "NoSuchPlugin")
	})
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	c.Kubectl(t, "get", "node", plane, worker)
	for _, node := range []string{plane, worker} { // The API server verifies the kubelet's certificate.
		c.Kubectl(t, "get", "--raw", "/api/v1/nodes/"+node+"/proxy/healthz")
	}
	c.Shell(t, plane, "systemctl start etcd-backup")
	c.CLI(t, "etcd", "restore", c.Spec, "--from", plane+":latest", "--verify-only").Exits(t, 0)
	c.CLI(t, "status", c.Spec).Exits(t, 0)
	c.CLI(t, "support-bundle", c.Spec, "--file", filepath.Join(t.TempDir(), "support.tar.gz")).Exits(t, 0)
}
