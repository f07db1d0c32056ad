//go:build soak

package e2e

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"clusterctl/components/release"
	"clusterctl/e2e/harness"
)

const (
	protectedLabel = "node-restriction.kubernetes.io/pay"
	accessPlane    = "e2e-access-cp-1"
	fixedWorker    = "e2e-access-w-1"
	standbyWorker  = "e2e-access-pay-1"
)

// TestAutoscalingAccess has a fixed worker, and an autoscaled pool with a label that no kubelet may set.
//
//suite:make with-autoscaler
func TestAutoscalingAccess(t *testing.T) {
	c := harness.NewCluster(t, "e2e-access", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: e2e-access}
spec:
  kubernetes: {version: `+harness.KubernetesVersion+`}
  provider: {local: {subnet: 10.89.154.0/24}}
  controlPlane: {replicas: 1}
  workers:
    - {name: w, replicas: 1}
    - {name: pay, labels: {`+protectedLabel+`: "true"}, autoscaling: {min: 0, max: 1, scaleDownAfter: 0s}}
  addons: {metrics: none}
`)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Run(t, []harness.Scenario{
		{Name: "PodCannotSwitchHosts", Run: podCannotSwitchHosts},
		{Name: "AutoscalerSeesOnlyItsOwnKey", Run: func(t *testing.T, c *harness.Cluster) {
			c.CLI(t, "certs", "rotate", c.Spec, "--yes").Exits(t, 0)
			requireOnlyOwnKeys(t, c, accessPlane, "clusterctl-autoscaler", "", "etc/kubernetes/pki/autoscaler-client.pem")
		}},
		{Name: "EarlierStolenProviderIDIsReported", Run: func(t *testing.T, c *harness.Cluster) {
			c.Kubectl(t, "patch", "node", fixedWorker, "--patch", stolenIdentity) // as a kubelet could under an earlier release
			c.CLI(t, "plan", c.Spec).Says(t, "has the provider ID of another host")
			c.Kubectl(t, "delete", "node", fixedWorker)
			c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
			if node := c.Kubectl(t, "get", "node", fixedWorker, "-o", "yaml"); strings.Contains(node, standbyWorker) || strings.Contains(node, "karpenter.sh") {
				t.Errorf("the Node still has the other identity:\n%s", node)
			}
			c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
		}},
		{Name: "WorkerCannotTakeAPoolsPods", Run: workerCannotTakeAPoolsPods},
	})
}

const stolenIdentity = `{"metadata": {"labels": {"karpenter.sh/registered": "true"}}, "spec": {"providerID": "clusterctl://` + standbyWorker + `"}}`

func workerCannotTakeAPoolsPods(t *testing.T, c *harness.Cluster) {
	if out, err := c.TryShell(t.Context(), fixedWorker, "kubectl --kubeconfig /etc/kubernetes/kubelet.conf patch node "+fixedWorker+" --patch '"+stolenIdentity+"' 2>&1 || true"); err != nil ||
		!strings.Contains(out, "only the provider ID of its own host") {
		t.Errorf("the kubelet's patch was not refused: %v: %s", err, out)
	}
	c.Kubectl(t, "run", "pay", "--image", release.NewFormat().ImageName(release.PauseImage), "--overrides", `{"spec": {"nodeSelector": {"`+protectedLabel+`": "true"}}}`)
	c.Kubectl(t, "wait", "pod/pay", "--for=condition=Ready", "--timeout=3m")
	if node := c.Kubectl(t, "get", "pod/pay", "-o", "jsonpath={.spec.nodeName}"); node != standbyWorker {
		t.Fatalf("the pod runs on %s", node)
	}
	c.Kubectl(t, "delete", "pod/pay")
	c.Kubectl(t, "wait", "node/"+standbyWorker, "--for=delete", "--timeout=3m")
	harness.Eventually(t, time.Minute, "the plan is empty", func(context.Context) error {
		if r := c.CLI(t, "plan", c.Spec, "--detailed-exitcode"); r.Code != 0 {
			return errors.New(r.Stdout)
		}
		return nil
	})
}

// podCannotSwitchHosts sends what the power service gets from a pod on the control plane: that host's address, and no token.
func podCannotSwitchHosts(t *testing.T, c *harness.Cluster) {
	request := `exec 3<>/dev/tcp/10.89.154.1/10246; printf "POST /hosts/` + standbyWorker + `/stop HTTP/1.0\r\n\r\n" >&3; head -n 1 <&3`
	if status := c.Shell(t, accessPlane, "bash -c '"+request+"'"); !strings.Contains(status, " 403 ") {
		t.Errorf("the power service responded with %s", status)
	}
}
