//go:build soak

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

// TestNetworkPolicySuite runs the Netpol tests of Kubernetes' e2e binary on two workers.
//
//suite:make with-conformance
func TestNetworkPolicySuite(t *testing.T) {
	example, err := os.ReadFile("../examples/local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text := harness.Replace(t, string(example), "\n  name: local\n", "\n  name: e2e-netpol\n")
	c := harness.NewCluster(t, "e2e-netpol", harness.Replace(t, text, "\n      replicas: 1", "\n      replicas: 2")+"  addons: {metrics: none}\n")
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	t.Run("NewPodsWaitForThePolicyUnit", func(t *testing.T) { newPodsWaitForPolicies(t, c) })
	r := c.Conformance(t, "--focus", "Netpol", "--results", filepath.Join(t.TempDir(), "results")).Exits(t, 0)
	if !regexp.MustCompile(`\b[4-9]\d tests passed, 0 failed`).MatchString(r.Stdout) {
		t.Errorf("want at least 40 passed tests:\n%s", r.Stdout)
	}
}

// newPodsWaitForPolicies starts a pod on a node that has neither the unit nor its rules, as after a failed start at boot.
func newPodsWaitForPolicies(t *testing.T, c *harness.Cluster) {
	const worker = "e2e-netpol-default-1"
	image := c.Kubectl(t, "get", "deployment", "coredns", "--namespace", "kube-system", "--output", "jsonpath={..image}")
	c.Shell(t, worker, "systemctl stop clusterctl-policies && nft delete table inet clusterctl-policies")
	c.Kubectl(t, "run", "early", "--image", image, "--overrides", `{"spec": {"nodeName": "`+worker+`"}}`)
	harness.Eventually(t, time.Minute, "the pod is rejected", func(context.Context) error {
		if events := c.Kubectl(t, "events", "--for", "pod/early"); !strings.Contains(events, "clusterctl-policies.service is not active") {
			return fmt.Errorf("events: %s", events)
		}
		return nil
	})
	if address := c.Kubectl(t, "get", "pod", "early", "--output", "jsonpath={.status.podIP}"); address != "" {
		t.Errorf("the pod has the address %s", address)
	}
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.Kubectl(t, "wait", "pod/early", "--for", "condition=Ready", "--timeout", "90s")
	c.Kubectl(t, "delete", "pod", "early", "--wait=false")
}
