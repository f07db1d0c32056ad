package engine

import (
	"context"
	"time"

	"clusterctl/phases/health"
	"clusterctl/phases/kube"
	"clusterctl/pki"
)

// UnitTimeout is how long a unit may take to become healthy.
const UnitTimeout = 2 * time.Minute

// HTTPS holds when a unit answers path on its host with 200, with a certificate of the cluster's authority.
func (e *Env) HTTPS(name, unit, state string, port int, path string) health.Condition {
	return health.Condition{Name: unit + " " + state, Host: name, Timeout: UnitTimeout, Busy: e.Busy(name, unit), Explain: e.LastLines(name, unit), Check: func(ctx context.Context) error {
		h, err := e.Hosts.Get(name)
		if err != nil {
			return err
		}
		return kube.ReadyAt(ctx, h.Dial, e.Cluster.Secrets.Trusted(pki.ClusterCA), port, path)
	}}
}

// HTTP holds when a unit answers path on its host with 200.
func (e *Env) HTTP(name, unit, state string, port int, path string) health.Condition {
	return health.Condition{Name: unit + " " + state, Host: name, Timeout: UnitTimeout, Busy: e.Busy(name, unit), Explain: e.LastLines(name, unit), Check: func(ctx context.Context) error {
		h, err := e.Hosts.Get(name)
		if err != nil {
			return err
		}
		return kube.PlainAt(ctx, h.Dial, port, path)
	}}
}
