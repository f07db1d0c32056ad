package kubeadm

import "context"

func (c *Cluster) startBalancer(ctx context.Context) error {
	files, err := renderFiles(c.Inventory.ControlPlanes(), asset{"haproxy.cfg", "/etc/haproxy/haproxy.cfg"})
	if err != nil {
		return err
	}
	return c.install(ctx, BalancerHost, files, "systemctl disable --now containerd; systemctl reset-failed; systemctl restart haproxy")
}
