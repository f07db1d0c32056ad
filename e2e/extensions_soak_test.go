//go:build soak

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"clusterctl/e2e/harness"
)

// deadExtensionsAreNamed adds to the API what nobody answers for: the tool works as before, takes nothing for absent
// that it may not ask about, and says what is dead.
func deadExtensionsAreNamed(t *testing.T, c *harness.Cluster) {
	c.Kubectl(t, "apply", "--filename", harness.Manifest(t, "dead.yaml"))
	defer c.Kubectl(t, "delete", "--ignore-not-found", "--filename", harness.Manifest(t, "dead.yaml"))
	harness.Eventually(t, time.Minute, "the webhook is asked", func(context.Context) error {
		if c.CLI(t, "kubectl", c.Spec, "--", "annotate", "node", harness.HAWorkers[0], "example.com/x=y", "--overwrite", "--dry-run=server").Code == 0 {
			return errors.New("a change of a node is allowed")
		}
		return nil
	})
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0).Says(t, "No changes", `ValidatingWebhookConfiguration "dead-policy"`)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	doctor := c.CLI(t, "doctor", c.Spec, "-o", "json").Exits(t, 1).Says(t, "dead-policy", "default/nobody", "v1beta1.external.metrics.k8s.io",
		"restore its backend, or delete the APIService: clusterctl kubectl")
	if strings.Contains(doctor.Stdout, `"drift"`) {
		t.Errorf("nothing has changed, and doctor says: %s", doctor.Stdout)
	}
	for line := range strings.Lines(doctor.Stderr) {
		if !json.Valid([]byte(line)) {
			t.Errorf("a line between JSON: %s", line)
		}
	}
}
