package kubernetes

import (
	"time"

	"clusterctl/components"
)

// scaleLeases lengthens leader election by spec.host.timeoutScale: a controller exits when it cannot renew its lease.
// The two durations depend on each other, so nothing changes if the user's arguments set either.
func scaleLeases(n components.Node, own, user map[string]string) {
	const duration, deadline = "leader-elect-lease-duration", "leader-elect-renew-deadline"
	if settings := n.Spec.Spec.Host; settings.TimeoutScale > 1 && user[duration] == "" && user[deadline] == "" {
		own[duration], own[deadline] = settings.Scaled(15*time.Second).String(), settings.Scaled(10*time.Second).String()
	}
}
