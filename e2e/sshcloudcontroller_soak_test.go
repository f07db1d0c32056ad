//go:build soak

package e2e

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"clusterctl/components/release"
	"clusterctl/e2e/harness"
)

// testCloudManifest has the scheduling of Hetzner's controller: the pod network, the node's DNS, and no toleration
// for nodes that are not Ready. The binary is a host file, because new hosts have no image for it.
var testCloudManifest = `apiVersion: v1
kind: ServiceAccount
metadata: {name: testcloud}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: testcloud}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin}
subjects: [{kind: ServiceAccount, name: testcloud, namespace: kube-system}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: testcloud}
spec:
  selector: {matchLabels: {app: testcloud}}
  template:
    metadata: {labels: {app: testcloud}}
    spec:
      serviceAccountName: testcloud
      dnsPolicy: Default
      nodeSelector: {node-role.kubernetes.io/control-plane: ""}
      tolerations:
      - {key: node.cloudprovider.kubernetes.io/uninitialized, value: "true", effect: NoSchedule}
      - {key: node-role.kubernetes.io/control-plane, operator: Exists}
      volumes: [{name: binary, hostPath: {path: /opt/testcloud}}]
      containers:
      - name: controller
        image: "` + release.NewFormat().ImageName(release.PauseImage) + `"
        command: [/testcloud]
        envFrom: [{secretRef: {name: testcloud}}]
        volumeMounts: [{name: binary, mountPath: /testcloud}]
`

// TestSSHCloudController creates a cluster whose nodes an add-on initializes, and then adds a worker.
func TestSSHCloudController(t *testing.T) {
	rack := harness.NewRack(t, "hs-ccm-hosts")
	inv := rack.Machines(t, "hs-ccm-cp")
	plane, worker := inv.Hosts[0], inv.Hosts[1]
	text, workers, _ := strings.Cut(rack.Spec("hs-ccm", inv), "  workers:")
	text = harness.Replace(t, text, "{ssh: {", "{ssh: {cloudController: {addon: controller}, ")
	text = harness.Replace(t, text, "controlPlane: {", `controlPlane: {schedulable: true, host: {files: [{path: /opt/testcloud, source: testcloud, mode: "0755"}]}, `)
	text += `  addons:
    manifests:
    - {name: web, path: web.yaml}
    - {name: credentials, path: credentials.yaml, namespace: kube-system}
    - {name: controller, path: controller.yaml, namespace: kube-system}
`
	c := harness.NewCluster(t, "hs-ccm", text)
	build := exec.CommandContext(t.Context(), "go", "build", "-ldflags", "-s -w", "-o", filepath.Join(filepath.Dir(c.Spec), "testcloud"), "./testcloud")
	build.Env, build.Stderr = append(os.Environ(), "CGO_ENABLED=0"), t.Output()
	if err := build.Run(); err != nil {
		t.Fatal(err)
	}
	writeBesideSpec(t, c, "controller.yaml", testCloudManifest)
	writeBesideSpec(t, c, "credentials.yaml", "---\n{apiVersion: v1, kind: Secret, metadata: {name: testcloud}, stringData: {REGION: north}}")
	writeBesideSpec(t, c, "web.yaml", `---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {selector: {matchLabels: {app: web}},
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: "`+release.NewFormat().ImageName(release.PauseImage)+`"}]}}}}`)

	upInitializes := func(node string) {
		t.Helper()
		c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
		const fields = `jsonpath={.spec.providerID} {.metadata.labels.topology\.kubernetes\.io/region} {.status.addresses[*].type}{.spec.taints[?(@.key!="node.kubernetes.io/not-ready")]}`
		if got, want := c.Kubectl(t, "get", "node", node, "--output", fields), "testcloud://"+node+" north ExternalIP Hostname"; strings.TrimSpace(got) != want {
			t.Errorf("node %s has %q, want %q", node, got, want)
		}
		c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
	}
	upInitializes(plane.Name)
	c.Kubectl(t, "--namespace=kube-system", "logs", "deployment/testcloud")

	// The kubelets restart on nodes that have only an ExternalIP.
	c.Write(t, harness.Replace(t, text, harness.KubernetesVersion, harness.KubernetesVersion+", kubeletConfig: {maxPods: 100}")+"  workers:"+workers)
	upInitializes(worker.Name)
	harness.Eventually(t, 2*time.Minute, "metrics-server scrapes the worker", func(context.Context) error {
		if r := c.CLI(t, "kubectl", c.Spec, "--", "top", "node", worker.Name); r.Code != 0 {
			return errors.New(r.Stderr)
		}
		return nil
	})
	c.CLI(t, "status", c.Spec).Exits(t, 0)
}
