package cloud

import (
	"context"

	"clusterctl/provision"
	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/spec"
)

// Locks gives who holds the engine's state.
func (p *Provider) Locks(ctx context.Context, s *spec.Cluster) ([]provision.Lock, error) {
	e, err := p.trustingEngine(s)
	if err != nil {
		return nil, err
	}
	owners, err := e.Owners(ctx)
	var out []provision.Lock
	for _, o := range owners {
		out = append(out, provision.Lock{Where: "state of the cloud", User: o.Username, Machine: o.Hostname, PID: o.PID, Since: o.Timestamp})
	}
	return out, err
}

// Unlock releases these locks. One whose holder runs on this machine stays: an *engine.LockedError.
func (p *Provider) Unlock(ctx context.Context, s *spec.Cluster, locks []provision.Lock) error {
	var owners []engine.Owner
	for _, l := range locks {
		owners = append(owners, engine.Owner{PID: l.PID, Username: l.User, Hostname: l.Machine, Timestamp: l.Since})
	}
	e, err := p.trustingEngine(s)
	if err != nil {
		return err
	}
	return e.Unlock(ctx, owners)
}

// trustingEngine returns an engine that trusts the spec's CAs.
func (p *Provider) trustingEngine(s *spec.Cluster) (*engine.Engine, error) {
	kd, err := kindOf(s)
	if err != nil {
		return nil, err
	}
	env, err := p.trustEnv(kd, s)
	return p.engine(s, env...), err
}
