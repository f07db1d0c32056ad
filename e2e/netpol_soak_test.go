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
)

// TestNetworkPolicySuite runs the Netpol tests of Kubernetes' e2e binary on two workers.
func TestNetworkPolicySuite(t *testing.T) {
	example, err := os.ReadFile("../examples/local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	text := replace(t, string(example), "\n  name: local\n", "\n  name: e2e-netpol\n")
	c := newCluster(t, "e2e-netpol", replace(t, text, "\n      replicas: 1", "\n      replicas: 2")+"  addons: {metrics: none}\n")
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	t.Run("NewPodsWaitForThePolicyUnit", func(t *testing.T) { newPodsWaitForPolicies(t, c) })
	r := c.cli(t, "conformance", c.spec, "--focus", "Netpol", "--results", filepath.Join(t.TempDir(), "results")).exits(t, 0)
	if !regexp.MustCompile(`\b[4-9]\d tests passed, 0 failed`).MatchString(r.stdout) {
		t.Errorf("want at least 40 passed tests:\n%s", r.stdout)
	}
}

// newPodsWaitForPolicies starts a pod on a node that has neither the unit nor its rules, as after a failed start at boot.
func newPodsWaitForPolicies(t *testing.T, c *cluster) {
	const worker = "e2e-netpol-default-1"
	image := c.kubectl(t, "get", "deployment", "coredns", "--namespace", "kube-system", "--output", "jsonpath={..image}")
	c.sh(t, worker, "systemctl stop clusterctl-policies && nft delete table inet clusterctl-policies")
	c.kubectl(t, "run", "early", "--image", image, "--overrides", `{"spec": {"nodeName": "`+worker+`"}}`)
	eventually(t, time.Minute, "the pod is rejected", func(context.Context) error {
		if events := c.kubectl(t, "events", "--for", "pod/early"); !strings.Contains(events, "clusterctl-policies.service is not active") {
			return fmt.Errorf("events: %s", events)
		}
		return nil
	})
	if address := c.kubectl(t, "get", "pod", "early", "--output", "jsonpath={.status.podIP}"); address != "" {
		t.Errorf("the pod has the address %s", address)
	}
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	c.kubectl(t, "wait", "pod/early", "--for", "condition=Ready", "--timeout", "90s")
	c.kubectl(t, "delete", "pod", "early", "--wait=false")
}
