package session

import (
	"cmp"
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/pki"
	"clusterctl/provision"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// Inventory returns the hosts of the spec.
func (s Session) Inventory(ctx context.Context) (inventory.Inventory, error) {
	return s.Provider.Inventory(ctx, s.Spec)
}

// LastHosts returns the hosts of the last run, and whether there was one. Their logins are those of the spec, because the
// paths of keys differ between machines.
func (s Session) LastHosts(ctx context.Context) (inv inventory.Inventory, found bool, err error) {
	inv, found, err = s.State.Inventory()
	cloud := s.Spec.Spec.Provider.Cloud()
	proxied := cloud != nil && cloud.HasProxy() // The state stores no commands.
	if err != nil || !found || s.Spec.Spec.Provider.SSH == nil && !proxied {
		return inv, found, err
	}
	now, err := s.Inventory(ctx)
	for i, h := range inv.Hosts {
		if current, stays := now.Get(h.Name); stays {
			inv.Hosts[i].SSH = current.SSH
		}
	}
	return inv, found, err
}

// CertifiedHosts returns the hosts of the last run without those that only await their removal, and the stored keys.
func (s Session) CertifiedHosts(ctx context.Context) (inventory.Inventory, *pki.Secrets, error) {
	keys, err := s.Keys()
	if err != nil {
		return inventory.Inventory{}, nil, err
	}
	inv, found, err := s.LastHosts(ctx)
	if err != nil || !found {
		return inv, nil, cmp.Or(err, s.NoState())
	}
	certified := map[string]bool{}
	for _, leaf := range keys.Expiries() {
		certified[leaf.Host] = true
	}
	inv.Hosts = slices.DeleteFunc(slices.Clone(inv.Hosts), func(h inventory.Host) bool { return !certified[h.Name] })
	return inv, keys, nil
}

// EachHost logs in to hosts in parallel, and calls do with the index and the connection of each.
func (s Session) EachHost(ctx context.Context, hosts []inventory.Host, do func(int, host.Host) error) error {
	return fanout.Each(ctx, s.Parallel, hosts, func(i int, h inventory.Host) error {
		connection := s.Login(h)
		defer func() { _ = connection.Close() }()
		return do(i, connection)
	})
}

// Created returns the hosts whose machines the provider would create.
func Created(changes []provision.Change) (out []string) {
	for _, c := range changes {
		if c.Kind == "host" && c.Verb == provision.Create {
			out = append(out, c.Name)
		}
	}
	return out
}

// DeletedMachines returns those of the hosts whose machines the provider reports as gone. Only their disks count as lost:
// a machine that is off or rejects the login still has its data.
func (s Session) DeletedMachines(ctx context.Context, changes []provision.Change, hosts ...string) ([]string, error) {
	known := sets.New(Created(changes)...).Intersection(sets.New(hosts...))
	p, canCheck := s.Provider.(provision.DeletionChecker)
	if !canCheck || known.HasAll(hosts...) {
		return sets.List(known), nil
	}
	deleted, err := p.Deleted(ctx, s.Spec, hosts)
	return sets.List(known.Insert(deleted...)), err
}
