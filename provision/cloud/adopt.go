package cloud

import (
	"context"
	"errors"
	"fmt"

	"clusterctl/provision/cloud/engine"
	"clusterctl/provision/event"
)

// adopt imports what an interrupted run left in the cloud, so that it can be deleted. It updates no host. A lost login
// key does not matter.
func (p *Provider) adopt(ctx context.Context, k known, to event.Sink) error {
	key, err := p.publicKey(k.cluster.Spec, false)
	if err != nil {
		return err
	}
	if err := errors.Join(p.verifyPlugin(ctx, k), p.findUnfinished(ctx, &k)); err != nil {
		return err
	}
	k.ready(key)
	steps, err := k.steps(ctx, nil)
	if err != nil {
		return err
	}
	if err := p.clearUnfinished(ctx, k, to); err != nil {
		return err
	}
	var only []string
	for _, s := range steps {
		switch {
		case s.Adopted && hostOf(s) != "":
			only = append(only, s.Parent) // Pulumi imports a resource that is not a target, but does not update it
		case s.Adopted:
			only = append(only, s.URN)
		}
	}
	if len(only) == 0 {
		return nil
	}
	return k.told(k.engine.Up(ctx, k.program, engine.Limits{Only: only}, progress(k, to)))
}

// findUnfinished looks for machines that an interrupted run left incomplete. If the cloud cannot be queried, none is
// deleted, and the program reports any machine that it cannot adopt.
func (p *Provider) findUnfinished(ctx context.Context, k *known) error {
	if k.kind.unfinished == nil {
		return nil
	}
	var err error
	if k.cluster.Unfinished, err = k.kind.unfinished(ctx, k.cluster, p.getenv); err != nil {
		p.opts.Log.Warn("cannot check for incomplete machines", "error", err)
	}
	return ctx.Err()
}

// clearUnfinished deletes the machines that findUnfinished found, unless another run may still be creating them.
func (p *Provider) clearUnfinished(ctx context.Context, k known, to event.Sink) error {
	if len(k.cluster.Unfinished) == 0 {
		return nil
	}
	if err := k.engine.RequireIdle(ctx); err != nil {
		return err
	}
	for _, name := range k.cluster.Unfinished {
		emit(to, event.Warning, "", fmt.Sprintf("deleting the incomplete machine %s, which an interrupted run left in %s", name, k.kind.name))
	}
	return k.kind.clear(ctx, k.cluster, p.getenv)
}

// keepVolumes prepares adopted machines for deletion. An import records attached volumes as the machine's own disks.
func (k known) keepVolumes(ctx context.Context) error {
	if k.kind.keepVolumes == nil {
		return nil
	}
	return k.engine.EditOutputs(ctx, k.kind.machine, k.kind.keepVolumes)
}
