package cloud

import (
	"context"

	"clusterctl/provision"
	"clusterctl/provision/spec"
)

var _ provision.StateMover = (*Provider)(nil)

// CheckStateLocation implements provision.StateMover.
func (p *Provider) CheckStateLocation(ctx context.Context, s *spec.Cluster) error {
	return p.engine(s).CheckLocation(ctx)
}

// MoveState implements provision.StateMover.
func (p *Provider) MoveState(ctx context.Context, s *spec.Cluster, keepDestination bool) (bool, error) {
	return p.engine(s).Migrate(ctx, keepDestination)
}
