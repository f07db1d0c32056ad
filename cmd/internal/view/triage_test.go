package view

import (
	"testing"
	"time"

	"clusterctl/provision/remedy"
)

func TestTriage(t *testing.T) {
	seen := Triage{
		At: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC), Cluster: "dev", Target: "deployment/shop/web",
		Steps:     []TriageStep{{"object", "ok", "it exists"}, {"scheduling", "ok", "on worker-1"}, {"containers", "fault", "pod web-7d9c5: container web has exited 7 times (last exit code: 1, reason: Error)\nlast log lines:\npanic: no database"}, {"readiness", "not reached", ""}},
		Component: "the workload itself", Remedy: remedy.Do("read the full log").Run("clusterctl", "kubectl", "dev.yaml", "--", "logs", "-n", "shop", "web-7d9c5", "--container", "web", "--previous"),
	}
	goldens(t, "triage", func(o Output) error { return o.Triage(seen) }, "txt", "80.txt", "color.txt", "json")
	seen.Steps, seen.Component, seen.Remedy = seen.Steps[:2], "", nil
	goldens(t, "triage-open", func(o Output) error { return o.Triage(seen) }, "txt", "json")
}
