package cloud

import (
	"context"
	"slices"

	"clusterctl/provision"
	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/spec"
)

var _ provision.DeletionChecker = (*Provider)(nil)

// Deleted returns those of the hosts whose machines are in the state but no longer in the cloud.
func (p *Provider) Deleted(ctx context.Context, s *spec.Cluster, hosts []string) ([]string, error) {
	k, err := p.read(ctx, s)
	if err != nil {
		return nil, err
	}
	var machines, out []string
	for _, t := range k.state.Things {
		if t.Type == k.kind.machine && slices.Contains(hosts, t.Name) {
			machines = append(machines, t.URN)
		}
	}
	if len(machines) == 0 {
		return nil, nil
	}
	key, err := p.publicKey(s, true)
	if err != nil {
		return nil, err
	}
	if err := p.verifyPlugin(ctx, k); err != nil {
		return nil, err
	}
	k.ready(key)
	steps, err := k.steps(ctx, machines)
	for _, step := range steps {
		if step.Drifted && step.Op == engine.Create && slices.Contains(machines, step.URN) {
			out = append(out, step.Name)
		}
	}
	return out, err
}
