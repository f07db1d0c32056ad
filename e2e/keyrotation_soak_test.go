//go:build soak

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

// killRotation starts a rotation of all keys, and kills it when the new keys begin to sign. It returns the command.
func killRotation(t *testing.T, c *harness.Cluster) harness.Command {
	t.Helper()
	rotate := harness.Command{Args: []string{"certs", "rotate", c.Spec, "--yes", "--ca", "all", "--restart-pods", "--encryption-key", "--service-account-key"}}

	cut := rotate.Start(t)
	harness.Eventually(t, 10*time.Minute, "new keys sign", func(context.Context) error {
		if stage := c.Secrets(t).Stage(pki.Material(pki.FrontProxyCA)); stage != pki.Switched {
			return fmt.Errorf("the rotation of the front proxy's authority is %q", stage)
		}
		return nil
	})
	cut.Signal(t, syscall.SIGKILL)
	cut.Wait(t)
	return rotate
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
	raw := c.Shell(t, c.Inventory(t).ControlPlanes()[0].Name, components.Etcdctl+" get --print-value-only /registry/secrets/default/canary | head -c 60")
	if key := now.Encryption(); len(key) != 1 || key[0].Name == former.Encryption()[0].Name || !strings.Contains(raw, ":"+key[0].Name+":") {
		t.Errorf("etcd holds %q, the keys are %v", raw, key)
	}
}

func servesNewCertificates(t *testing.T, c *harness.Cluster, before map[string]string) {
	t.Helper()
	after := c.CertificateSerials(t)
	for name, serial := range before {
		if after[name] == serial || after[name] == "" {
			t.Errorf("%s shows certificate %q, and %q before", name, after[name], serial)
		}
	}
}
