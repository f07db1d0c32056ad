package down

import (
	"context"
	"fmt"
	"time"

	"clusterctl/components/resource"
	"clusterctl/phases/backup"
	"clusterctl/phases/engine/teardown"
	"clusterctl/phases/model/observe"
	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/pipeline/session"
	"clusterctl/provision"
	"clusterctl/provision/host"
	"clusterctl/provision/remedy"
	"clusterctl/provision/timescale"
)

// claimsTimeout is the delay that a cluster without a working API adds to down.
const claimsTimeout = 10 * time.Second

// planDeletion lists the machines, PVCs and state that Down deletes.
func planDeletion(ctx context.Context, s session.Session) (session.Plan, error) {
	plan := session.Plan{Cluster: s.Name(), Whole: true}
	changes, err := removals(ctx, s)
	if err == nil && s.Spec.Spec.Provider.SSH != nil {
		var found bool
		if _, found, err = s.State.Secrets(); err == nil && !found {
			changes, err = nil, requireVacantHosts(ctx, s)
		}
	}
	if err != nil {
		return plan, err
	}
	if len(changes) == 0 && !s.State.Exists() {
		return plan, ErrNothingLeft
	}
	held := "keys, certificates, kubeconfig"
	if backups, err := backup.List(s.State); err != nil {
		return plan, err
	} else if len(backups) > 0 {
		held += fmt.Sprintf(", etcd backups: %d", len(backups))
	}
	unlisted := run.Connect(ctx, s, intent(nil), func(r *run.Run) error {
		ctx, cancel := timescale.WithTimeout(ctx, claimsTimeout)
		defer cancel()
		claims, err := teardown.Claims(ctx, r.Env.Kube)
		changes = append(changes, claims...)
		return err
	})
	plan.Provider = append(changes, provision.Change{Verb: provision.Delete, Kind: "state", Name: s.State.String(), Detail: held})
	if e := s.Spec.Spec.Etcd.External; e != nil {
		plan.Notes = remedy.Problems{remedy.Problemf("the cluster's data remains in the external etcd under the key prefix \"%s/\"", e.Prefix).
			With(remedy.Do("to delete it").Run("etcdctl", "del", "--prefix", e.Prefix+"/"))}
	}
	if unlisted != nil {
		s.Log.Warn("list the PVCs", "error", unlisted)
		plan.Notes = append(plan.Notes, remedy.Problem{Cause: "the cluster's PVCs are deleted too, but they are not listed, because the Kubernetes API did not respond"})
	}
	return plan, nil
}

// removals lists the provider's resources that exist.
func removals(ctx context.Context, s session.Session) (out []provision.Change, err error) {
	list := s.Provider.Preview
	if p, ok := s.Provider.(provision.Remover); ok {
		list = p.Removals
	}
	preview, err := list(ctx, s.Spec)
	for _, c := range preview {
		if c.Verb == provision.Create || c.Verb == provision.Adopt || c.Kind == "base tree" {
			continue
		}
		if c.Verb = provision.Delete; !s.Spec.Spec.Provider.MakesHosts() {
			c.Kind, c.Detail = "cluster components and data on", c.Detail+"; the machine is kept"
		}
		out = append(out, c)
	}
	return out, err
}

// requireVacantHosts fails if a host has a cluster. Without the keys, that cluster cannot be told from another one.
func requireVacantHosts(ctx context.Context, s session.Session) error {
	inv, err := s.Inventory(ctx)
	if err != nil {
		return err
	}
	err = s.EachHost(ctx, inv.Hosts, func(_ int, h host.Host) error {
		found, err := observe.Whose(ctx, h)
		if err != nil {
			return fmt.Errorf("cannot check whether the cluster is still installed: %w", err)
		}
		if found.Owner(resource.Claim{}) != observe.Nobody {
			err = fmt.Errorf("%s: left unchanged, because clusterctl needs the state to verify that the host belongs to cluster %s", h.Name(), s.Name())
		}
		return err
	})
	if err != nil {
		return remedy.With(fmt.Errorf("cannot delete cluster %s: its state is missing from %v\n%w", s.Name(), s.State, err), remedy.Do("restore the cluster state from a copy, and run \"down\" again"))
	}
	return nil
}
