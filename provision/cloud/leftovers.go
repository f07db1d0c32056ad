package cloud

import (
	"context"
	"fmt"

	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/cloud/layout"
	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// CanDeleteLeftovers says whether the cloud of a spec can be asked for what Kubernetes made in it.
func CanDeleteLeftovers(s *spec.Cluster) bool {
	kd, err := kindOf(s)
	return err == nil && kd.leftovers != nil
}

// DeleteLeftovers has Destroy delete what would be left in the cloud and hold the network, instead of
// refusing to continue. Volumes stay all the same.
func (p *Provider) DeleteLeftovers() { p.deleteLeftovers = true }

// findLeftovers finds what deleting everything in the state would leave: volumes, which stay, and what
// holds the network.
func (k known) findLeftovers(ctx context.Context) (volumes, holding []layout.Leftover, err error) {
	if k.kind.leftovers == nil {
		return nil, nil, nil
	}
	var found []layout.Leftover
	if err := k.engine.Ask(ctx, k.kind.leftovers(k.cluster, &found)); err != nil {
		return nil, nil, err
	}
	for _, l := range found {
		if l.Volume {
			volumes = append(volumes, l)
		} else {
			holding = append(holding, l)
		}
	}
	return volumes, holding, nil
}

// refuseLeftovers says what holds the network, and what can be done about it.
func (k known) refuseLeftovers(holding []layout.Leftover) error {
	out := &LeftError{Err: remedy.With(fmt.Errorf("cannot delete the cluster: leftover %s resources still use its network", k.kind.name),
		remedy.Do("to delete both the cluster and these resources").Run("clusterctl", "down", k.cluster.Spec.Path, "--delete-leftovers"))}
	for _, l := range holding {
		out.Left = append(out.Left, l.Text)
	}
	return out
}

// takeOver has the engine delete things with the rest.
func (k known) takeOver(ctx context.Context, holding []layout.Leftover, to event.Sink) error {
	if len(holding) == 0 {
		return nil
	}
	var things []engine.Thing
	for _, l := range holding {
		emit(to, event.Warning, "", l.Text+" will also be deleted")
		things = append(things, engine.Thing{Type: l.Type, ID: l.ID, Name: l.ID})
	}
	return k.engine.TakeOver(ctx, things)
}
