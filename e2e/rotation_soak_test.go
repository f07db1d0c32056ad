//go:build soak

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/load"
	"clusterctl/pki"
)

// TestALeakedKubeconfigIsWorthNothing when its cluster has other keys; and tokens of pods end before theirs.
func TestALeakedKubeconfigIsWorthNothing(t *testing.T) {
	text, err := os.ReadFile("../examples/local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	c := harness.NewCluster(t, "e2e-leak", harness.Replace(t, string(text), "\n  name: local\n", "\n  name: e2e-leak\n"))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	former := c.Secrets(t)
	leaked := filepath.Join(t.TempDir(), "kubeconfig")
	if err := os.WriteFile(leaked, []byte(c.CLI(t, "kubeconfig", c.Spec, "--user", "jo", "--group", pki.AdminsGroup, "--ttl", "1h").Exits(t, 0).Stdout), 0o600); err != nil {
		t.Fatal(err)
	}
	api, err := load.Balanced(leaked, c.Host("e2e-leak-default-1"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := api.CoreV1().Nodes().List(t.Context(), metav1.ListOptions{}); err != nil {
		t.Fatal(err)
	}
	c.CLI(t, "certs", "revoke", c.Spec, "--yes", "--leaked", "kubeconfig").Exits(t, 0)
	if _, err := api.CoreV1().Nodes().List(t.Context(), metav1.ListOptions{}); err == nil {
		t.Error("the leaked kubeconfig opens the cluster still")
	}
	c.CLI(t, "certs", "rotate", c.Spec, "--yes", "--service-account-key").Exits(t, 0)
	c.CLI(t, "certs", "rotate", c.Spec, "--yes", "--service-account-key", "--drop-previous").Exits(t, 3).Says(t, "until")
	c.CLI(t, "certs", "rotate", c.Spec, "--yes", "--service-account-key", "--drop-previous", "--immediate").Exits(t, 0)
	now := c.Secrets(t)
	if former.Signer(pki.ClusterCA).Is(now.Signer(pki.ClusterCA).CertPEM) || strings.Count(string(now.Trusted(pki.ClusterCA)), "BEGIN") != 1 ||
		strings.Count(string(now.ServiceAccount().PublicPEM), "BEGIN") != 1 {
		t.Error("the former authority, or the former key of tokens, is trusted still")
	}
	c.Kubectl(t, "--namespace", "kube-system", "rollout", "status", "deployment/coredns", "--timeout=60s")
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0)
}
