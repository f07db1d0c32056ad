package engine

import (
	"context"
	"time"

	"clusterctl/components"
	"clusterctl/phases/clients/health"
	"clusterctl/phases/clients/kube"
	"clusterctl/pki"
)

// UnitTimeout is how long a unit may take to become healthy.
const UnitTimeout = 2 * time.Minute

// HTTPS holds when a unit answers path on its host with 200, with a certificate of the cluster's authority.
func (e *Env) HTTPS(name, unit, state string, port int, path string) health.Condition {
	return e.probe(name, unit, state, func(ctx context.Context, dial kube.Dial) error {
		return kube.ComponentReadyAt(ctx, dial, e.Cluster.Secrets.Trusted(pki.ClusterCA), port, path)
	})
}

// APIServerReady holds when the API server of a host is ready.
func (e *Env) APIServerReady(name string) health.Condition {
	return e.probe(name, "kube-apiserver", "ready", func(ctx context.Context, dial kube.Dial) error {
		return kube.ReadyAt(ctx, dial, e.Cluster.Secrets.Trusted(pki.ClusterCA), components.APIServerPort, "/readyz")
	})
}

// HTTP holds when a unit answers path on its host with 200.
func (e *Env) HTTP(name, unit, state string, port int, path string) health.Condition {
	return e.probe(name, unit, state, func(ctx context.Context, dial kube.Dial) error { return kube.PlainAt(ctx, dial, port, path) })
}

// probe holds when a request to a unit succeeds from its own host.
func (e *Env) probe(name, unit, state string, request func(context.Context, kube.Dial) error) health.Condition {
	return health.Condition{Name: unit + " " + state, Host: name, Timeout: UnitTimeout, Busy: e.Busy(name, unit), Explain: e.LastLines(name, unit), Check: func(ctx context.Context) error {
		h, err := e.Hosts.Get(name)
		if err != nil {
			return err
		}
		return request(ctx, h.Dial)
	}}
}
