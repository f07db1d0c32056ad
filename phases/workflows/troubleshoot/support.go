package troubleshoot

import (
	"context"
	"os"
	"slices"
	"time"

	"clusterctl/phases/diagnostics/supportbundle"
	"clusterctl/phases/engine"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/redact"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// SupportRequest limits what a support bundle has from hosts.
type SupportRequest struct {
	Hosts []string // empty: all
	Since time.Duration
}

// SupportFilter returns a filter for all secrets that this machine can read. An unreadable state is no error, because that
// can be the problem to report.
func SupportFilter(s session.Session) (filter *redact.Filter, err error) {
	var keys []string
	if stored, _, _ := s.State.Secrets(); stored != nil {
		keys, err = redact.OfKeys(stored)
	}
	filter = new(redact.Filter)
	filter.Add(func() []string {
		return slices.Concat(keys, redact.OfHostFiles(s.Spec), redact.OfSpec(s.Spec, os.Environ()))
	})
	return filter, err
}

// CollectSupport adds the spec and what the hosts and the API report. The archive records what is unavailable.
func CollectSupport(ctx context.Context, s session.Session, to *supportbundle.Archive, r SupportRequest) error {
	inv, inventoryErr := knownHosts(ctx, s)
	for _, name := range r.Hosts {
		if _, known := inv.Get(name); !known && inventoryErr == nil {
			return remedy.Refuse("--hosts %s: no such host; available hosts: %s", name, prose.Few(inv.Names()))
		}
	}
	if inventoryErr != nil {
		to.Add("hosts/", nil, inventoryErr)
	}
	text, err := redact.Spec(s.Spec)
	to.Add("spec.yaml", text, err)
	selected := slices.DeleteFunc(inv.Hosts, func(h inventory.Host) bool { return len(r.Hosts) > 0 && !slices.Contains(r.Hosts, h.Name) })
	err = s.EachHost(ctx, selected, func(_ int, h host.Host) error {
		to.AddHost(ctx, h, r.Since)
		return nil
	})
	if err != nil {
		return err
	}
	err = run.Read(ctx, s, func(e *engine.Env) error {
		_, err := e.Kube.Discovery().ServerVersionWithContext(ctx)
		if err == nil {
			to.AddAPI(ctx, e.Kube)
		}
		return err
	})
	if err != nil {
		to.Add(supportbundle.APIDirectory, nil, err)
	}
	return ctx.Err()
}

// knownHosts returns the hosts of the spec, followed by those of the last run that it no longer has.
func knownHosts(ctx context.Context, s session.Session) (inventory.Inventory, error) {
	inv, err := s.Inventory(ctx)
	last, _, _ := s.State.Inventory()
	for _, h := range last.Hosts {
		if _, listed := inv.Get(h.Name); !listed {
			inv.Hosts = append(inv.Hosts, h)
		}
	}
	if s.Spec.Autoscales() { // A standby host that is up to date has the same binaries as the other workers.
		_ = run.Read(ctx, s, func(e *engine.Env) error { // After a failure, all hosts are contacted.
			inv.Hosts = slices.DeleteFunc(inv.Hosts, func(h inventory.Host) bool {
				return e.Cluster.OnStandby(h.Name) && e.Cluster.Scaled(h.Name).Installed.Revision != ""
			})
			return nil
		})
	}
	return inv, err
}
