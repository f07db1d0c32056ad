package operation

import (
	"context"
	"slices"
	"time"

	"clusterctl/phases/engine"
	"clusterctl/phases/supportbundle"
	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// SupportRequest limits what a support bundle has from hosts.
type SupportRequest struct {
	Hosts []string // empty: all
	Since time.Duration
}

// Redactor returns a redactor for the secrets that this machine can read. An unreadable state is no error, because that
// can be the problem to report.
func (o *Operation) Redactor() (supportbundle.Redactor, error) {
	keys, _, _ := o.State.Secrets()
	secrets, err := supportbundle.Secrets(o.Spec, keys, o.Getenv)
	return supportbundle.NewRedactor(secrets), err
}

// CollectSupport adds the spec and what the hosts and the API report. The archive records what is unavailable.
func (o *Operation) CollectSupport(ctx context.Context, to *supportbundle.Archive, r SupportRequest) error {
	inv, inventoryErr := o.supportHosts(ctx)
	for _, name := range r.Hosts {
		if _, known := inv.Get(name); !known && inventoryErr == nil {
			return remedy.Refuse("--hosts %s: no such host; available hosts: %s", name, firstOf(inv.Names()))
		}
	}
	if inventoryErr != nil {
		to.Add("hosts/", nil, inventoryErr)
	}
	text, err := supportbundle.Spec(o.Spec)
	to.Add("spec.yaml", text, err)
	err = fanout.Each(ctx, o.Parallel, inv.Hosts, func(_ int, h inventory.Host) error {
		if len(r.Hosts) == 0 || slices.Contains(r.Hosts, h.Name) {
			connection := o.Login(h)
			to.AddHost(ctx, connection, r.Since)
			_ = connection.Close() // Everything has been read.
		}
		return nil
	})
	if err != nil {
		return err
	}
	if _, err = o.keys(); err == nil {
		err = o.withCluster(ctx, func(e *engine.Env) error {
			if _, err := e.Kube.Discovery().ServerVersionWithContext(ctx); err != nil {
				return err
			}
			to.AddAPI(ctx, e.Kube)
			return nil
		})
	}
	if err != nil {
		to.Add(supportbundle.APIDirectory, nil, err)
	}
	return ctx.Err()
}

// supportHosts returns the hosts of the spec, followed by those of the last run that it no longer has.
func (o *Operation) supportHosts(ctx context.Context) (inventory.Inventory, error) {
	inv, err := o.Provider.Inventory(ctx, o.Spec)
	last, _, _ := o.State.Inventory()
	for _, h := range last.Hosts {
		if _, listed := inv.Get(h.Name); !listed {
			inv.Hosts = append(inv.Hosts, h)
		}
	}
	return inv, err
}
