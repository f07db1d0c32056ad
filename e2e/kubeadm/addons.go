package kubeadm

import (
	"context"

	"clusterctl/provision/fanout"
	"clusterctl/provision/inventory"
)

// installFlannel first waits for kube-proxy. A connection to the API's Service that precedes its rules hangs for 30 s.
func (c *Cluster) installFlannel(ctx context.Context) error {
	names, err := c.imageNames()
	if err != nil {
		return err
	}
	subnet, err := c.Shell(ctx, c.Inventory.Hosts[0].Name, "sed -n 's/^ *podSubnet: //p' "+configPath)
	if err != nil {
		return err
	}
	manifest, err := render("flannel.yaml", settings{imageNames: names, PodSubnet: subnet})
	if err != nil {
		return err
	}
	if err := c.awaitOnNodes(ctx, "kube-proxy has written its rules", "iptables -t nat -S KUBE-SERVICES | grep -q default/kubernetes"); err != nil {
		return err
	}
	return c.Apply(ctx, manifest)
}

// installCoreDNS runs the phase that init skipped. A pod that starts before flanneld is retried only after 10 s or more.
func (c *Cluster) installCoreDNS(ctx context.Context) error {
	if err := c.awaitOnNodes(ctx, "flanneld has a subnet", "test -e /run/flannel/subnet.env"); err != nil {
		return err
	}
	_, err := c.Shell(ctx, c.Inventory.Hosts[0].Name, "kubeadm init phase addon coredns --config "+configPath)
	return err
}

// awaitOnNodes waits until a script succeeds on every node.
func (c *Cluster) awaitOnNodes(ctx context.Context, name, script string) error {
	return fanout.Each(ctx, len(c.Nodes()), c.Nodes(), func(_ int, h inventory.Host) error {
		return await(ctx, name, func(ctx context.Context) error {
			_, err := c.Shell(ctx, h.Name, script)
			return err
		})
	})
}
