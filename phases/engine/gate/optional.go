package gate

import (
	"clusterctl/components/optional"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/provision/inventory"
)

// Optional returns the gate of an optional component: its health endpoint responds, if it has one.
func Optional(o optional.Component) func(*engine.Env, inventory.Host) []health.Condition {
	return func(e *engine.Env, h inventory.Host) []health.Condition {
		if o.HealthPort == 0 {
			return nil
		}
		return []health.Condition{e.HTTPS(h.Name, o.Name, "healthy", o.HealthPort, "/healthz")}
	}
}
