//go:build soak

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"clusterctl/e2e/harness"
	"clusterctl/e2e/load"
	"clusterctl/pki"
)

// TestGenerationsPassWithNobodyThere: certificates live for two minutes, and the cluster serves for longer than three of
// them without a command.
func TestGenerationsPassWithNobodyThere(t *testing.T) {
	t.Parallel() // it waits most of the time
	text, err := os.ReadFile("../examples/local.yaml")
	if err != nil {
		t.Fatal(err)
	}
	c := harness.NewCluster(t, "e2e-short", harness.Replace(t, harness.Replace(t, string(text), "\n  name: local\n", "\n  name: e2e-short\n"), "\nspec:\n", "\nspec:\n  pki: {certificateValidityPeriod: 2m, successors: 8}\n"))
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	person := filepath.Join(t.TempDir(), "kubeconfig") // the administrator's lives no longer
	if err := os.WriteFile(person, []byte(c.CLI(t, "kubeconfig", c.Spec, "--user", "jo", "--group", pki.AdminsGroup, "--ttl", "1h").Exits(t, 0).Stdout), 0o600); err != nil {
		t.Fatal(err)
	}
	api, err := load.Balanced(person, c.Host("e2e-short-default-1"))
	if err != nil {
		t.Fatal(err)
	}
	client, watch := harness.StartClient(t, api, 50*time.Millisecond, time.Second), harness.WatchNodes(t, api, []string{"e2e-short-cp-1", "e2e-short-default-1"})
	seen := map[string]bool{}
	harness.Eventually(t, 6*time.Minute, "four generations of the API server's certificate", func(context.Context) error {
		seen[c.Shell(t, "e2e-short-cp-1", "openssl x509 -noout -serial -in /etc/kubernetes/pki/apiserver.pem")] = true
		if len(seen) < 4 {
			return fmt.Errorf("%d so far", len(seen))
		}
		return nil
	})
	if r := harness.StopClient(t, client); r.Requests < 1000 || r.Failures > 1 {
		t.Errorf("%d of %d requests failed", r.Failures, r.Requests)
	}
	if bad := watch.End(); len(bad) > 0 {
		t.Errorf("not Ready were %v", bad)
	}
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
}
