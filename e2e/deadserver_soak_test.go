//go:build soak

package e2e

import (
	"context"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"clusterctl/components"
	"clusterctl/e2e/harness"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
)

// TestOneDeadControlPlaneBlocksNoEmergency operates a cluster while one of its three control planes is off.
func TestOneDeadControlPlaneBlocksNoEmergency(t *testing.T) {
	const dead, worker = "cp-1", "w-1"
	rack := harness.NewRack(t, "dead-hosts")
	hosts := rack.Machines(t, dead, "cp-2", "cp-3", worker).Hosts[:4]
	hosts[3].Role = inventory.Worker
	specOf := func(hosts []inventory.Host) string {
		return rack.Spec("dead", inventory.Inventory{Hosts: hosts}) + "  addons: {metrics: none}\n"
	}
	c := harness.NewCluster(t, "dead", specOf(hosts[:3]))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	rack.PowerOff(t, dead)

	step := func(name string, run func(t *testing.T)) {
		if !t.Run(name, run) {
			t.FailNow()
		}
	}
	step("WorkerIsAddedAndReplaced", func(t *testing.T) {
		c.Write(t, specOf(hosts))
		c.CLI(t, "up", c.Spec, "--yes").Exits(t, 4)
		c.Kubectl(t, "wait", "--for=condition=Ready", "node/"+worker)
		c.CLI(t, "replace", c.Spec, worker, "--force", "--yes").Exits(t, 4)
		c.Kubectl(t, "wait", "--for=condition=Ready", "node/"+worker)
	})
	step("RevocationLocksTheHostOut", func(t *testing.T) {
		leaked := c.Secrets(t)
		c.CLI(t, "certs", "revoke", c.Spec, "--leaked", "kubeconfig", "--yes").Exits(t, 0)
		if err := listSecrets(t, hosts[1], leaked, c.Secrets(t)); !apierrors.IsUnauthorized(err) {
			t.Errorf("a survivor does not reject the leaked certificate: %v", err)
		}
		rack.PowerOn(t, dead)
		accepts := func(context.Context) (bool, error) { return listSecrets(t, hosts[0], leaked, leaked) == nil, nil }
		if wait.PollUntilContextTimeout(t.Context(), time.Second, 30*time.Second, true, accepts) == nil {
			t.Fatal("the returned host accepts the leaked certificate")
		}
		c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
		c.AwaitHealthy(t)
	})
	step("BackupIsRestored", func(t *testing.T) {
		c.Kubectl(t, "create", "configmap", "before")
		c.CLI(t, "etcd", "backup", c.Spec).Exits(t, 0)
		c.Kubectl(t, "create", "configmap", "after")
		rack.PowerOff(t, dead)
		c.CLI(t, "etcd", "restore", c.Spec, "--from", "latest", "--yes").Exits(t, 4)
		if got := c.Kubectl(t, "get", "configmap", "before", "after", "--ignore-not-found", "--output=jsonpath={..name}"); got != "before" {
			t.Errorf("the restored ConfigMaps are %q", got)
		}
	})
	step("ClusterContinuesWithTwoMembers", func(t *testing.T) {
		c.Write(t, specOf(hosts[1:]))
		c.CLI(t, "up", c.Spec, "--yes").Exits(t, 3)
		c.CLI(t, "up", c.Spec, "--yes", "--allow-remove", dead).Exits(t, 0)
		c.AwaitNoProblems(t, "no fault tolerance")
	})
}

// listSecrets asks one API server as the administrator of the keys in login. It verifies the server with the CA in trusted.
func listSecrets(t *testing.T, server inventory.Host, login, trusted *pki.Secrets) error {
	leaf, _ := login.Leaf("", pki.Admin)
	api := kubernetes.NewForConfigOrDie(&rest.Config{Host: components.URL("https", server.Address.String(), components.APIServerPort), Timeout: 5 * time.Second,
		TLSClientConfig: rest.TLSClientConfig{CAData: trusted.Trusted(pki.ClusterCA), CertData: leaf.CertPEM, KeyData: leaf.KeyPEM.Reveal()}})
	_, err := api.CoreV1().Secrets("").List(t.Context(), metav1.ListOptions{})
	return err
}
