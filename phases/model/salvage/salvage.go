// Package salvage reads the identity and the keys of a running cluster from its hosts, to rebuild a lost state.
package salvage

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/components/kubernetes"
	"clusterctl/components/linux"
	"clusterctl/components/renewal"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/observe"
	"clusterctl/pki"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Read reads all hosts. One control plane is enough: see Leaves for the certificates of those that are unreachable.
func Read(ctx context.Context, name string, inv inventory.Inventory, pool *host.Pool, parallel int) (*cluster.Salvage, error) {
	machines, errs := readAll(ctx, name, inv.Hosts, pool, parallel)
	var unread []string
	for i, h := range inv.Hosts {
		switch {
		case h.Role == inventory.Worker: // The run's own checks report a worker.
			errs[i] = nil
		case host.IsTransport(errs[i]):
			unread = append(unread, h.Name)
		case errs[i] != nil:
			return nil, errs[i]
		}
	}
	if len(unread) > 0 && !slices.ContainsFunc(machines, machine.hasKeys) {
		return nil, errors.Join(errs...)
	}
	out, err := combine(machines, inv.ExternalEtcd)
	if err != nil {
		return nil, err
	}
	if len(unread) > 0 {
		out.Notes = append(out.Notes, "these hosts are unreachable, and were not read: "+strings.Join(unread, ", "))
	}
	plane := machines[slices.IndexFunc(machines, machine.hasKeys)] // combine has found one.
	members := slices.DeleteFunc(machines, func(m machine) bool { return m.identity.UID != out.Identity.UID || !inv.RunsEtcd(m.Host) })
	var hasData bool
	out.Identity.EtcdClusterID, hasData = etcdClusterID(ctx, members, pool, out.Identity.EtcdClusterID)
	if !hasData && !inv.ExternalEtcd {
		out.MayHaveData = plane.unlistedMembers(inv)
	}
	return out, nil
}

// etcdClusterID returns the ID that most members have in their data, and whether any has data. The identity files only break
// a tie, because a restore rewrites them before the data.
func etcdClusterID(ctx context.Context, members []machine, pool *host.Pool, recorded string) (id string, hasData bool) {
	best, votes := recorded, map[string]int{}
	for _, m := range members {
		if handle, err := pool.Get(m.Name); err == nil {
			if seen, err := observe.Whose(ctx, handle); err == nil && seen.EtcdClusterID != "" {
				votes[seen.EtcdClusterID]++
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(votes)) {
		if votes[id] > votes[best] {
			best = id
		}
	}
	return best, len(votes) > 0
}

// Leaves returns the certificates on those of the hosts that respond. A recovery needs them from a host that it could not
// read at first, because the other hosts accept no new ones until the lost CAs are replaced.
func Leaves(ctx context.Context, name string, hosts []inventory.Host, pool *host.Pool) (out []pki.SalvagedLeaf) {
	machines, _ := readAll(ctx, name, hosts, pool, len(hosts)) // The run's own checks report a host.
	for _, m := range machines {
		out = append(out, renewal.Salvage(m.Name, m.files)...)
	}
	return out
}

func combine(machines []machine, externalEtcd bool) (*cluster.Salvage, error) {
	planes := slices.DeleteFunc(slices.Clone(machines), func(m machine) bool { return !m.hasKeys() })
	if len(planes) == 0 {
		return nil, remedy.With(remedy.Refuse("no control-plane host of the spec has the keys of a cluster"), remedy.Do("list the cluster's current control-plane hosts in the spec"))
	}
	first := planes[0]
	out := &cluster.Salvage{Identity: first.identity, Adopted: len(first.files[adoption.MarkerPath]) > 0}
	out.Keys = pki.Salvage{ClusterUID: first.identity.UID, Trusted: map[pki.Authority][]byte{}, Chains: first.files[kubernetes.ChainsPath],
		ServiceAccount: pki.NewSecret(first.files[components.ServiceKeyPath])}
	for _, m := range planes {
		switch {
		case m.identity.UID != first.identity.UID:
			return nil, remedy.Refuse("%s and %s belong to different clusters", first.Name, m.Name)
		case len(m.files[savedManifest]) > 0:
			return nil, remedy.Refuse("%s has an open adoption, whose record existed only in the lost state", m.Name)
		case !bytes.Equal(m.files[components.ServiceKeyPath], first.files[components.ServiceKeyPath]) && !m.rotatesWith(first):
			return nil, remedy.With(remedy.Refuse("%s differs between %s and %s", components.ServiceKeyPath, first.Name, m.Name), remedy.Do("copy the correct file to all control-plane hosts"))
		}
		if err := m.addKeys(&out.Keys); err != nil {
			return nil, err
		}
	}
	if externalEtcd {
		delete(out.Keys.Trusted, pki.EtcdCA)
	}
	for _, m := range machines {
		if m.identity.UID != first.identity.UID {
			continue
		}
		if m.Role != inventory.Worker {
			out.Keys.Turns = max(out.Keys.Turns, m.identity.Turns)
		}
		out.Keys.Leaves = append(out.Keys.Leaves, renewal.Salvage(m.Name, m.files)...)
	}
	out.Notes = []string{"these parts of the state cannot be recovered: the run history, local backups, encryption keys that only older backups use, and the records of unfinished revocations"}
	if i := slices.IndexFunc(planes, func(m machine) bool { return len(m.files[linux.RemovedHostsPath]) > 0 }); i >= 0 {
		if err := json.Unmarshal(planes[i].files[linux.RemovedHostsPath], &out.Uncleaned); err != nil {
			out.Notes = append(out.Notes, fmt.Sprintf("the list of removed hosts on %s is damaged (%v); %s", planes[i].Name, err,
				remedy.Do("keep removed control-plane and etcd hosts off, or erase them")))
		}
	}
	if slices.ContainsFunc(planes, machine.trustsSeveralKeys) {
		out.Notes = append(out.Notes, "a rotation of the service account key is unfinished; only the signing key of "+first.Name+" is kept, so tokens that another key signed will stop working")
	}
	return out, nil
}
