//go:build soak

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

// everyKeyIsReplaced while clients outside and in a pod write and read 20 times a second. The command is killed when the new
// keys begin to sign, and continues.
func everyKeyIsReplaced(t *testing.T, c *harness.Cluster) {
	c.ImportImage(t, harness.HAWorkers...)
	c.Kubectl(t, "create", "secret", "generic", "canary", "--from-literal=text=x")
	c.Kubectl(t, "create", "serviceaccount", "ask")
	c.Kubectl(t, "create", "rolebinding", "ask", "--clusterrole=edit", "--serviceaccount=default:ask")
	c.Kubectl(t, "create", "deployment", "ask", "--image="+harness.TestImage, "--", "/testpod", "ask")
	c.Kubectl(t, "set", "serviceaccount", "deployment", "ask", "ask")
	c.Kubectl(t, "rollout", "status", "deployment/ask", "--timeout=60s")
	former, before := c.Secrets(t), c.CertificateSerials(t)
	client := harness.StartClient(t, c.BalancedClient(t, harness.HAWorkers[1]), 50*time.Millisecond, time.Second)
	rotate := killRotation(t, c)
	harness.VerifyNoFailedRequests(t, client)
	client = harness.StartClient(t, c.BalancedClient(t, harness.HAWorkers[1]), 50*time.Millisecond, time.Second) // with the kubeconfig that people get now
	rotate.Run(t).Exits(t, 0)
	harness.VerifyNoFailedRequests(t, client)
	asked := 0
	for line := range strings.Lines(c.Kubectl(t, "get", "configmaps", "--selector", "app=ask", "--output", `jsonpath={range .items[*]}{.data.n} {.data.failures} {.data.last}{"\n"}{end}`)) {
		var n, failures int
		if _, err := fmt.Sscan(line, &n, &failures); err != nil || failures > 2 { // the lead of etcd moved twice: see harness.VerifyNoFailedRequests
			t.Errorf("a pod met failures: %s (%v)", line, err)
		}
		asked += n
	}
	if asked < 1000 {
		t.Errorf("pods asked %d times", asked)
	}
	holdsNewKeys(t, c, former)
	servesNewCertificates(t, c, before)
	c.AwaitHealthy(t)
}
