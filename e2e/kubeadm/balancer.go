package kubeadm

import (
	"context"

	"clusterctl/e2e/hosttest"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// BalancerConfig returns a configuration of HAProxy for the API servers of these hosts. bind has HAProxy's syntax.
func BalancerConfig(bind string, servers []inventory.Host) ([]byte, error) {
	return render("haproxy.cfg", struct {
		Bind    string
		Servers []inventory.Host
	}{bind, servers})
}

func (c *Cluster) startBalancer(ctx context.Context) error {
	config, err := BalancerConfig(":6443", c.Inventory.ControlPlanes())
	if err != nil {
		return err
	}
	files := []host.File{hosttest.Content("/etc/haproxy/haproxy.cfg", 0o644, config)}
	return c.install(ctx, BalancerHost, files, "systemctl disable --now containerd; systemctl reset-failed; systemctl restart haproxy")
}
