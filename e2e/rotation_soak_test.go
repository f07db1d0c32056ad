//go:build soak

package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components/release"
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

// tenantsCannotStopARevocation has a bare pod, a Job, a rollout that cannot finish and an immutable root CA.
func tenantsCannotStopARevocation(t *testing.T, c *harness.Cluster) {
	const image = "--image=" + release.PauseImage
	for _, namespace := range []string{"shop", "frozen"} {
		c.Kubectl(t, "create", "namespace", namespace)
		c.Kubectl(t, "--namespace", namespace, "wait", "--for=create", "serviceaccount/default", "configmap/kube-root-ca.crt")
		c.Kubectl(t, "--namespace", namespace, "create", "deployment", "web", image)
		c.Kubectl(t, "--namespace", namespace, "rollout", "status", "deployment/web", "--timeout=2m")
	}
	c.Kubectl(t, "--namespace=shop", "run", "alone", image)
	c.Kubectl(t, "--namespace=shop", "create", "job", "backup", image)
	c.Kubectl(t, "--namespace=shop", "patch", "deployment/web", "--patch", `{"spec":{"template":{"spec":{"nodeSelector":{"no-such":"label"}}}}}`)
	c.Kubectl(t, "--namespace=frozen", "patch", "configmap/kube-root-ca.crt", "--patch", `{"immutable":true}`)
	c.Kubectl(t, "--namespace=shop", "wait", "--for=condition=Ready", "pods", "--selector=app!=web", "--timeout=2m")

	leaked := c.Secrets(t)
	c.CLI(t, "certs", "revoke", c.Spec, "--leaked", "kubeconfig", "--yes").Exits(t, 0).Says(t,
		"API access for pods that do not restart in time", "lost access to the API: frozen/web-", "lost access to the API: shop/alone, shop/backup-", ", shop/web-")
	if err := listSecrets(t, c.Inventory(t).ControlPlanes()[0], leaked, c.Secrets(t)); !apierrors.IsUnauthorized(err) {
		t.Errorf("the leaked certificate is not rejected: %v", err)
	}
	c.Kubectl(t, "delete", "namespace", "shop", "frozen")
}
