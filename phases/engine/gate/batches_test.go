package gate_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"clusterctl/components"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases"
	"clusterctl/phases/clients/health"
)

// TestAProgramThatIsUpAndDoesNotWorkIsFoundInItsOwnBatch: what is found later is not rolled back.
func TestAProgramThatIsUpAndDoesNotWorkIsFoundInItsOwnBatch(t *testing.T) {
	for _, c := range []struct{ name, lines, unit string }{
		{"a scheduler that waits for objects that no API server has", "  kubernetes: {schedulerArgs: {feature-gates: GenericWorkload=true}}\n", "kube-scheduler"},
		{"a service proxy that refuses its configuration", "  kubernetes: {kubeProxyArgs: {nodeport-addresses: 192.0.2.7}}\n", "kube-proxy"},
	} {
		t.Run(c.name, func(t *testing.T) {
			secrets := phasetest.NewSecrets(t)
			facts := phasetest.Installed(t, phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 2, ""), secrets))
			s := phasetest.StageOf(t, phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 3, 2, c.lines), secrets))
			phasetest.ServeAt(t, s, "cp-1", components.SchedulerPort, func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/readyz" {
					http.Error(w, "[-]sched-handler-sync failed: reason withheld", http.StatusInternalServerError)
				}
			})
			wave := phasetest.Restarts(t, phasetest.PlanOf(t, s.Env.Cluster, phases.Up(), facts), c.unit)
			first, _ := s.Env.Cluster.Inventory.Get("cp-1")
			if !slices.ContainsFunc(wave.Restarted(s.Env, first), func(gate health.Condition) bool {
				return strings.HasPrefix(gate.Name, c.unit) && gate.Check(t.Context()) != nil
			}) {
				t.Error("its batch is taken for good")
			}
		})
	}
}
