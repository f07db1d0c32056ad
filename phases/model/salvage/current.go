package salvage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"clusterctl/components"
	"clusterctl/phases/model/cluster"
	"clusterctl/pki"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// Keys is what the control planes of a cluster use now.
type Keys struct {
	pki.Salvage
	Hosts  []string // that were read, the one with the newest keys first
	Unread error    // of the others
}

// Current reads the keys of every control plane that responds. Unlike Read, it accepts hosts in different stages of a rotation.
func Current(ctx context.Context, c *cluster.Model, pool *host.Pool) Keys {
	return CurrentOf(ctx, c, c.Known().ControlPlanes(), pool)
}

// CurrentOf is Current for some of the control planes.
func CurrentOf(ctx context.Context, c *cluster.Model, planes []inventory.Host, pool *host.Pool) Keys {
	planes = slices.DeleteFunc(slices.Clone(planes), func(h inventory.Host) bool { return h.SSH.Address == "" })
	machines, errs := readAll(ctx, c.Spec.Metadata.Name, planes, pool, len(planes))
	slices.SortStableFunc(machines, func(a, b machine) int { return cmp.Compare(b.identity.Turns, a.identity.Turns) })
	out := Keys{Salvage: pki.Salvage{Trusted: map[pki.Authority][]byte{}}}
	for _, m := range machines {
		if m.identity.UID != c.Secrets.ClusterUID() || !m.hasKeys() {
			continue
		}
		if err := m.addKeys(&out.Salvage); err != nil {
			errs = append(errs, err)
			continue
		}
		if out.Hosts = append(out.Hosts, m.Name); len(out.Hosts) == 1 {
			out.Turns, out.ServiceAccount, out.ServiceAccountPublic = m.identity.Turns, pki.NewSecret(m.files[components.ServiceKeyPath]), m.files[components.ServicePubPath]
		}
	}
	if c.Inventory.ExternalEtcd {
		delete(out.Trusted, pki.EtcdCA)
	}
	out.Unread = errors.Join(errs...)
	return out
}

// readAll returns a machine and an error for each host.
func readAll(ctx context.Context, clusterName string, hosts []inventory.Host, pool *host.Pool, parallel int) ([]machine, []error) {
	machines, errs := make([]machine, len(hosts)), make([]error, len(hosts))
	for i, h := range hosts {
		errs[i] = fmt.Errorf("%s was not read in time", h.Name)
	}
	_ = fanout.Each(ctx, parallel, hosts, func(i int, h inventory.Host) error {
		handle, err := pool.Get(h.Name)
		if errs[i] = err; err == nil {
			machines[i], errs[i] = readMachine(ctx, handle, h, clusterName)
		}
		return nil
	})
	return machines, errs
}
