//go:build long

package e2e

import (
	"context"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"clusterctl/components"
	"clusterctl/e2e/harness"
	"clusterctl/pki"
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
	rotate := harness.Command{Args: []string{"certs", "rotate", c.Spec, "--yes", "--ca", "all", "--restart-pods", "--encryption-key", "--service-account-key"}}

	cut := rotate.Start(t)
	harness.Eventually(t, 5*time.Minute, "new keys sign", func(context.Context) error {
		if stage := c.Secrets(t).Stage(pki.Material(pki.FrontProxyCA)); stage != pki.Switched {
			return fmt.Errorf("the rotation of the front proxy's authority is %q", stage)
		}
		return nil
	})
	cut.Signal(t, syscall.SIGKILL)
	cut.Wait(t)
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
	after := c.CertificateSerials(t)
	for name, serial := range before {
		if after[name] == serial || after[name] == "" {
			t.Errorf("%s shows certificate %q, and %q before", name, after[name], serial)
		}
	}
}

// holdsNewKeys compares the cluster's keys with former ones: those of etcd, the front proxy and Secrets are gone, and those
// that people and pods may have something of are trusted beside the new ones.
func holdsNewKeys(t *testing.T, c *harness.Cluster, former *pki.Secrets) {
	t.Helper()
	now := c.Secrets(t)
	for ca, want := range map[pki.Authority]int{pki.EtcdCA: 1, pki.FrontProxyCA: 1, pki.ClusterCA: 2} {
		if former.Signer(ca).Is(now.Signer(ca).CertPEM) || strings.Count(string(now.Trusted(ca)), "BEGIN") != want {
			t.Errorf("authority %s was not replaced", ca)
		}
	}
	if n := strings.Count(string(now.ServiceAccount().PublicPEM), "BEGIN"); n != 2 {
		t.Errorf("%d keys verify tokens, want the new one and the former one", n)
	}
	raw := c.Shell(t, harness.HAPlanes[0], components.Etcdctl+" get --print-value-only /registry/secrets/default/canary | head -c 60")
	if key := now.Encryption(); len(key) != 1 || key[0].Name == former.Encryption()[0].Name || !strings.Contains(raw, ":"+key[0].Name+":") {
		t.Errorf("etcd holds %q, the keys are %v", raw, key)
	}
}
