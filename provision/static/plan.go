package static

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"

	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// errNotSSH is what Plan says about a spec of another provider.
var errNotSSH = errors.New("internal error: clusterctl chose the SSH provider for a spec without spec.provider.ssh")

// Plan gives the hosts that the spec names: control planes, those of etcd, then pools. It is pure: it knows nothing
// of the user's SSH configuration, and a host whose cluster address is only known by name has the
// zero address.
func Plan(s *spec.Cluster) (inventory.Inventory, error) { return plan(s, nil) }

// plan is Plan with what the user's SSH configuration says where the spec does not.
func plan(s *spec.Cluster, config *sshConfig) (inventory.Inventory, error) {
	if s.Spec.Provider.SSH == nil {
		return inventory.Inventory{}, errNotSSH
	}
	inv := inventory.Inventory{ExternalEtcd: s.Spec.Etcd.External != nil}
	for _, h := range s.Spec.ControlPlane.Hosts {
		inv.Hosts = append(inv.Hosts, hostOf(s, h, inventory.ControlPlane, spec.WorkerPool{}))
	}
	for _, h := range s.Spec.Etcd.Hosts {
		inv.Hosts = append(inv.Hosts, hostOf(s, h, inventory.Etcd, spec.WorkerPool{}))
	}
	for _, pool := range s.Spec.Workers {
		for _, h := range pool.Hosts {
			inv.Hosts = append(inv.Hosts, hostOf(s, h, inventory.Worker, pool))
		}
	}
	for i := range inv.Hosts {
		h := &inv.Hosts[i]
		var err error
		if h.SSH, err = config.reach(h.SSH, spec.DefaultSSHUser, 0); err != nil {
			return inventory.Inventory{}, fmt.Errorf("%s: %w", h.Name, err)
		}
	}
	return inv, nil
}

// hostOf makes the inventory's host. Labels of the host win over those of its pool.
func hostOf(s *spec.Cluster, h spec.Host, role inventory.Role, pool spec.WorkerPool) inventory.Host {
	out := inventory.Host{
		Name:    h.Name,
		Role:    role,
		Pool:    pool.Name,
		Address: h.ClusterAddress(),
		SSH:     sshOf(s, h),

		Secondary:        h.SecondaryAddress(),
		CustomKubeletDir: h.KubeletDir,
	}
	if len(pool.Labels)+len(h.Labels) > 0 {
		out.Labels = make(map[string]string, len(pool.Labels)+len(h.Labels))
		maps.Copy(out.Labels, pool.Labels)
		maps.Copy(out.Labels, h.Labels)
	}
	for _, t := range pool.Taints {
		out.Taints = append(out.Taints, inventory.Taint(t))
	}
	return out
}

// sshOf says how the host is reached as far as the spec does: what the host sets itself, else what all
// hosts share. A spec that was loaded has that merged already; one made in code may not.
func sshOf(s *spec.Cluster, h spec.Host) inventory.SSH {
	shared := s.Spec.Provider.SSH.SSHSettings
	out := inventory.SSH{
		Address:        h.Address,
		Port:           cmp.Or(h.Port, shared.Port),
		User:           cmp.Or(h.User, shared.User),
		KeyPath:        s.Beside(cmp.Or(h.KeyPath, shared.KeyPath)),
		KnownHostsPath: s.Beside(cmp.Or(h.KnownHostsPath, shared.KnownHostsPath)),
		Insecure:       h.InsecureHostKey || shared.InsecureHostKey,
		SudoPassword:   h.SudoPassword || shared.SudoPassword,
	}
	route := h.SSHSettings
	if route.Bastion == nil && route.ProxyCommand == nil {
		route = shared
	}
	out.Proxy = inventory.NewProxy(route.ProxyCommand, filepath.Dir(s.File))
	if b := route.Bastion; b != nil {
		out.Bastion = &inventory.SSH{
			Address:        b.Address,
			Port:           b.Port,
			User:           cmp.Or(b.User, out.User),
			KeyPath:        cmp.Or(s.Beside(b.KeyPath), out.KeyPath),
			KnownHostsPath: out.KnownHostsPath,
			Insecure:       out.Insecure,
		}
	}
	return out
}
