package local

import (
	"context"

	"clusterctl/provision"
	"clusterctl/provision/event"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

var _ provision.Starter = (*Provider)(nil)

// PowerOn starts a host that has stopped. A container ends when its init reboots.
func (p *Provider) PowerOn(ctx context.Context, s *spec.Cluster, host string) error {
	l, err := newLayout(s)
	if err != nil {
		return err
	}
	if verb, err := p.verb(ctx, l, host); err != nil || verb != provision.Start {
		return err
	}
	_, err = p.ensure(ctx, s, event.Discard, func(h inventory.Host) bool { return h.Name != host })
	return err
}
