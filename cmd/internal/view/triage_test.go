package view

import (
	"testing"
	"time"

	"clusterctl/phases/diagnostics/triage"
	"clusterctl/provision/remedy"
)

func TestTriage(t *testing.T) {
	seen := Triage{
		At: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC), Cluster: "dev", Target: "deployment/shop/web",
		Steps:     []triage.Step{{Name: "object", Result: "ok", Seen: "it exists"}, {Name: "scheduling", Result: "ok", Seen: "on worker-1"}, {Name: "containers", Result: "fault", Seen: "pod web-7d9c5: container web has exited 7 times (last exit code: 1, reason: Error)\nlast log lines:\npanic: no database"}, {Name: "readiness", Result: "not reached", Seen: ""}},
		Component: "the workload itself", Remedy: remedy.Do("read the full log").Run("clusterctl", "kubectl", "dev.yaml", "--", "logs", "-n", "shop", "web-7d9c5", "--container", "web", "--previous"),
	}
	goldens(t, "triage", func(o Output) error { return o.Triage(seen) }, "txt", "80.txt", "color.txt", "json")
	seen.Steps, seen.Component, seen.Remedy = seen.Steps[:2], "", nil
	goldens(t, "triage-open", func(o Output) error { return o.Triage(seen) }, "txt", "json")
}
