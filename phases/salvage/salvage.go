// Package salvage reads the identity and the keys of a running cluster from its hosts, to rebuild a lost state.
package salvage

import (
	"bytes"
	"context"
	"slices"

	"clusterctl/components"
	"clusterctl/components/adoption"
	"clusterctl/components/kubernetes"
	"clusterctl/components/renewal"
	"clusterctl/phases/cluster"
	"clusterctl/pki"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// Read reads all hosts. It needs every control-plane and etcd host, because their certificates cannot be reissued until
// the lost CAs are replaced.
func Read(ctx context.Context, name string, inv inventory.Inventory, pool *host.Pool, parallel int) (*cluster.Salvage, error) {
	machines := make([]machine, len(inv.Hosts))
	err := fanout.Each(ctx, parallel, inv.Hosts, func(i int, h inventory.Host) error {
		handle, err := pool.Get(h.Name)
		if err == nil {
			machines[i], err = readMachine(ctx, handle, h, name)
		}
		if h.Role == inventory.Worker { // The run's own checks report a worker.
			return nil
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return combine(machines, inv.ExternalEtcd)
}

func combine(machines []machine, externalEtcd bool) (*cluster.Salvage, error) {
	planes := slices.DeleteFunc(slices.Clone(machines), func(m machine) bool { return !m.hasKeys() })
	if len(planes) == 0 {
		return nil, remedy.Refuse("no control-plane host of the spec has the keys of a cluster")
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
		case !bytes.Equal(m.files[components.ServiceKeyPath], first.files[components.ServiceKeyPath]):
			return nil, remedy.Refuse("%s differs between %s and %s; %s", components.ServiceKeyPath, first.Name, m.Name, remedy.Text("copy the correct file to all control-plane hosts"))
		}
		if err := m.addKeys(&out.Keys); err != nil {
			return nil, err
		}
	}
	if externalEtcd {
		delete(out.Keys.Trusted, pki.EtcdCA)
	}
	for _, m := range machines {
		if m.identity.UID == first.identity.UID {
			out.Keys.Turns = max(out.Keys.Turns, m.identity.Turns)
			out.Keys.Leaves = append(out.Keys.Leaves, renewal.Salvage(m.Name, m.files[renewal.StorePath])...)
		}
	}
	out.Notes = []string{"these parts of the state cannot be recovered: the run history, local backups, encryption keys that only older backups use, and the records of removed hosts and unfinished revocations"}
	if bytes.Count(first.files[components.ServicePubPath], []byte("-----BEGIN")) > 1 {
		out.Notes = append(out.Notes, "a rotation of the service account key is unfinished; tokens that the previous key signed will stop working")
	}
	return out, nil
}
