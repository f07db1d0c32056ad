//go:build soak

package e2e

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/harness"
)

// A second revision of each Secret would exceed the quota.
func TestEncryptionKeyIsRotatedInAlmostFullEtcd(t *testing.T) {
	c := harness.NewCluster(t, "crowded", `apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: crowded}
spec:
  kubernetes: {version: `+harness.KubernetesVersion+`}
  provider: {local: {subnet: 10.89.239.0/24}}
  controlPlane: {replicas: 1}
  addons: {metrics: none}
  etcd: {quota: 256Mi}
`)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	client := c.Client(t)
	for range 225 {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{GenerateName: "large-"}, Data: map[string][]byte{"a": make([]byte, 750_000)}}
		if _, err := client.CoreV1().Secrets("default").Create(t.Context(), secret, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	c.CLI(t, "certs", "rotate", c.Spec, "--encryption-key", "--yes").Exits(t, 0)
	c.Kubectl(t, "create", "configmap", "written-afterwards")
}
