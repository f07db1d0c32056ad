//go:build e2e

package e2e

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/e2e/harness"
)

func clusterAnswers(t *testing.T, c *harness.Cluster) {
	nodes, err := c.Client(t).CoreV1().Nodes().List(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, n := range nodes.Items {
		names = append(names, n.Name)
		if err := harness.NodeReady(n); err != nil {
			t.Errorf("%s: %v", n.Name, err)
		}
	}
	if !slices.Equal(names, harness.HAHosts) {
		t.Errorf("nodes are %v, want %v", names, harness.HAHosts)
	}
	for _, name := range harness.HAPlanes {
		for _, path := range []string{"/readyz?verbose", "/livez?verbose"} {
			code, body, err := c.GetAnonymously(t.Context(), name, path)
			if err != nil || code != http.StatusOK || strings.Contains(body, "[-]") {
				t.Errorf("%s%s: %d %v\n%s", name, path, code, err, body)
			}
		}
	}
	if got := c.CLI(t, "ssh", c.Spec, harness.HAWorkers[0], "--", "hostname").Exits(t, 0).Stdout; strings.TrimSpace(got) != harness.HAWorkers[0] {
		t.Errorf("ssh to %s ran on %s", harness.HAWorkers[0], got)
	}
}

func upAgainChangesNothing(t *testing.T, c *harness.Cluster) {
	before := c.Processes(t, harness.HAHosts)
	c.CLI(t, "up", c.Spec, "--yes").Exits(t, 0)
	c.CLI(t, "plan", c.Spec, "--detailed-exitcode").Exits(t, 0).Says(t, "No changes")
	p := harness.Decode[harness.PlanOutput](t, c.CLI(t, "plan", c.Spec, "-o", "json").Exits(t, 0))
	if p.Cluster != c.Name || p.Summary.Total != 0 || p.Phases == nil || p.Provider == nil || p.Notes == nil {
		t.Errorf("plan of a cluster that is as it should be: %+v", p)
	}
	done := harness.Decode[struct {
		Cluster, KubernetesVersion, Kubeconfig string
		Hosts                                  int
	}](t, c.CLI(t, "up", c.Spec, "--yes", "-o", "json").Exits(t, 0))
	if done.Cluster != c.Name || done.KubernetesVersion != harness.KubernetesVersion || done.Hosts != len(harness.HAHosts) {
		t.Errorf("up answers %+v", done)
	}
	if changed := harness.ChangedProcesses(t, before, c.Processes(t, harness.HAHosts)); len(changed) > 0 {
		t.Errorf("restarted without a reason: %v", changed)
	}
}
