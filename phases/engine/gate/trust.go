package gate

import (
	"context"
	"time"

	"clusterctl/phases/clients/health"
	"clusterctl/phases/engine"
	"clusterctl/pki"
	"clusterctl/provision/event"
)

// ExtensionsTrust waits until extension API servers trust whom the cluster trusts. An API server that was late may have told
// them of a former authority again, so each run looks.
func ExtensionsTrust(ctx context.Context, e *engine.Env, to event.Sink) error {
	s := e.Cluster.Secrets
	return health.Wait(ctx, []health.Condition{{Name: "CA update for extension API servers", Timeout: engine.UnitTimeout, Every: time.Second, Check: func(ctx context.Context) error {
		return e.Kube.ExtensionsTrust(ctx, s.Trusted(pki.ClusterCA), s.Trusted(pki.FrontProxyCA), time.Now())
	}}}, "certificates", to)
}
