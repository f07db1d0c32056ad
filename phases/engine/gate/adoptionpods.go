package gate

import (
	"context"
	"strings"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// ControllersInEitherForm is ControllerPods, but also accepts the units, which start again if a pod fails.
// Only the units have certificates from the cluster CA.
func ControllersInEitherForm(e *engine.Env, h inventory.Host) []health.Condition {
	out, units := ControllerPods(e, h), Controllers(e, h)
	for i, pod := range out {
		out[i].Check = func(ctx context.Context) error {
			if err := pod.Check(ctx); err != nil && units[i].Check(ctx) != nil {
				return err
			}
			return nil
		}
	}
	return out
}

// podLogs prints, for each static pod that does not run, its last log lines and the kubelet's last error about it.
const podLogs = `PATH=/usr/local/bin:$PATH
for pod; do
  [ -z "$(crictl ps --quiet --label "io.kubernetes.pod.name=$pod")" ] || continue
  id=$(crictl ps --all --quiet --latest --label "io.kubernetes.pod.name=$pod")
  [ -z "$id" ] || crictl logs --tail 3 "$id" 2>&1
  journalctl --unit kubelet --since -5min --no-pager --output cat | grep -F "$pod" | grep -E 'Error syncing pod|MountVolume' | tail -n 1
done | cut -c 1-500`

// WithPodLogs makes the conditions of a host explain a timeout with the log of a static pod instead of its unit.
// The name of each condition starts with its component.
func WithPodLogs(gates func(*engine.Env, inventory.Host) []health.Condition) func(*engine.Env, inventory.Host) []health.Condition {
	return func(e *engine.Env, h inventory.Host) []health.Condition {
		out := gates(e, h)
		for i := range out {
			component, _, _ := strings.Cut(out[i].Name, " ")
			args := []string{"sh", "-c", podLogs, "pod-logs", component + "-" + h.Name}
			out[i].Explain = func(ctx context.Context) string {
				handle, err := e.Hosts.Get(h.Name)
				if err != nil {
					return ""
				}
				result, _ := handle.Run(ctx, host.Cmd{Args: args, Root: true}) // The condition has its own error.
				return strings.TrimSpace(string(result.Stdout))
			}
		}
		return out
	}
}
