//go:build soak

package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"clusterctl/e2e/harness"
)

//suite:make older-bundle
//suite:make former-bundle
func TestRestoreUndoesAMinorUpgrade(t *testing.T) {
	const before, after = harness.OlderVersion, harness.FormerVersion
	hosts := []string{"e2e-rollback-cp-1", "e2e-rollback-default-1"}
	c := harness.NewCluster(t, "e2e-rollback", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-rollback}
spec:
  kubernetes: {version: `+before+`}
  provider: {local: {}}
  controlPlane: {replicas: 1}
  workers: [{name: default, replicas: 1}]
`)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.ImportImage(t, hosts[1])
	c.Kubectl(t, "apply", "--filename", harness.Manifest(t, "web.yaml"))
	c.Kubectl(t, "create", "secret", "generic", "earlier", "--from-literal=a=1")
	c.Shell(t, hosts[0], "systemctl start etcd-backup")
	c.Edit(t, before, after)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Kubectl(t, "create", "secret", "generic", "later", "--from-literal=a=1")
	snapshot := harness.Glob(t, filepath.Join(c.StateDir(), "backups", "etcd-*.db"))[0]

	processes := c.Processes(t, hosts)
	for _, from := range []string{snapshot, hosts[0] + ":latest"} { // only the first records its version
		c.CLI(t, "etcd", "restore", c.Spec, "--from", from, "--yes").Exits(t, 3).Says(t, "set spec.kubernetes.version to "+before, "--keep-version")
	}
	if changed := harness.ChangedProcesses(t, processes, c.Processes(t, hosts)); len(changed) > 0 {
		t.Errorf("the refusal restarted %v", changed)
	}

	c.Edit(t, after, before)
	c.CLI(t, "etcd", "restore", c.Spec, "--from", snapshot, "--yes").Exits(t, 0).Says(t, "changes the cluster to Kubernetes "+before, "default/later")
	status := harness.Decode[harness.StatusOutput](t, c.CLI(t, "status", c.Spec, "-o", "json").Exits(t, 0))
	for _, h := range status.Hosts {
		if h.Running != before {
			t.Errorf("%s runs %s", h.Name, h.Running)
		}
	}
	if len(status.Etcd) != 1 || !strings.HasPrefix(status.Etcd[0].Version, "3.6.") {
		t.Errorf("etcd is %+v", status.Etcd)
	}
	if got := c.Kubectl(t, "get", "secrets", "--output=jsonpath={.items[*].metadata.name} {.items[*].data.a}"); got != "earlier MQ==" {
		t.Errorf("the Secrets are %q", got)
	}
	c.Kubectl(t, "rollout", "restart", "deployment/web")
	c.Kubectl(t, "rollout", "status", "deployment/web", "--timeout=90s")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}
