package kubeadm

import (
	"context"
	"net/netip"
	"slices"

	"clusterctl/e2e/tenant"
)

// DeployTenant deploys the tenant with kubectl and waits until all its members respond. The members are spread over the
// workers and then the control planes, and share nodes in a smaller cluster. The returned client is not started.
func (c *Cluster) DeployTenant(ctx context.Context) (*tenant.Client, error) {
	nodes := slices.Concat(c.Inventory.Workers(), c.Inventory.ControlPlanes())
	values := tenant.Values{Dir: "/data/volumes/tenant"}
	for i := range values.Nodes {
		values.Nodes[i] = nodes[i%len(nodes)].Name
	}
	etcd, err := c.artifact("etcd")
	if err != nil {
		return nil, err
	}
	if err := values.PrepareNodes(ctx, c.bundle.Path(etcd), c.Hosts); err != nil {
		return nil, err
	}
	manifest, err := values.Manifest()
	if err != nil {
		return nil, err
	}
	if err := c.Apply(ctx, manifest); err != nil {
		return nil, err
	}
	if _, err := c.Kubectl(ctx, "rollout", "status", tenant.StatefulSet, "--timeout=3m"); err != nil {
		return nil, err
	}
	var addresses []netip.Addr
	for _, h := range nodes {
		addresses = append(addresses, h.Address)
	}
	client := tenant.NewClient(addresses)
	return client, await(ctx, "every member of the tenant responds", func(ctx context.Context) error {
		_, err := client.Lost(ctx)
		return err
	})
}
