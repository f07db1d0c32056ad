//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"
)

// deadExtensionsAreNamed adds to the API what nobody answers for: the tool works as before, takes nothing for absent
// that it may not ask about, and says what is dead.
func deadExtensionsAreNamed(t *testing.T, c *cluster) {
	c.kubectl(t, "apply", "--filename", manifest(t, "dead.yaml"))
	defer c.kubectl(t, "delete", "--ignore-not-found", "--filename", manifest(t, "dead.yaml"))
	eventually(t, time.Minute, "the webhook is asked", func(context.Context) error {
		if c.cli(t, "kubectl", c.spec, "--", "annotate", "node", workers[0], "example.com/x=y", "--overwrite", "--dry-run=server").code == 0 {
			return errors.New("a change of a node is allowed")
		}
		return nil
	})
	c.cli(t, "plan", c.spec, "--detailed-exitcode").exits(t, 0).says(t, "No changes", `ValidatingWebhookConfiguration "dead-policy"`)
	c.cli(t, "up", c.spec, "--yes").exits(t, 0)
	doctor := c.cli(t, "doctor", c.spec, "-o", "json").exits(t, 1).says(t, "dead-policy", "default/nobody", "v1beta1.external.metrics.k8s.io",
		"restore its backend, or delete the APIService: clusterctl kubectl")
	if strings.Contains(doctor.stdout, `"drift"`) {
		t.Errorf("nothing has changed, and doctor says: %s", doctor.stdout)
	}
	for line := range strings.Lines(doctor.stderr) {
		if !json.Valid([]byte(line)) {
			t.Errorf("a line between JSON: %s", line)
		}
	}
}
