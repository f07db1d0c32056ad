// Package balancer is the configuration of the node-local TCP balancer over all API servers. It
// reads its backends from a file and so does not depend on the API that it balances.
package balancer

import (
	"clusterctl/components"
	"clusterctl/components/resource"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
)

// Component is the balancer on every host.
type Component struct{}

// Name is the unit's name without suffix.
func (Component) Name() string { return "clusterctl-balancer" }

// Config is the balancer's file (components/balancer/build reads the same shape).
type Config struct {
	Listen     []string  `json:"listen"`
	Health     string    `json:"health"`
	CAFile     string    `json:"caFile"`
	ServerName string    `json:"serverName"`
	Backends   []Backend `json:"backends"`

	EtcdClientFile string `json:"etcdClientFile,omitempty"`
}

// Backend is one API server or etcd member.
type Backend struct {
	Name    string `json:"name"`
	Address string `json:"address"` // host:port
	Prefer  bool   `json:"prefer,omitempty"`
}

// ConfigPath is the file of the backends; a balancer that runs reads it again when it changes.
const ConfigPath = components.KubernetesDir + "/balancer.json"

// Resources gives program, backends and unit. A changed list of backends is read without a
// restart, so it is no input of the unit.
func (c Component) Resources(n components.Node) ([]resource.Resource, error) {
	host := n.Host.Name
	program, err := n.Program("clusterctl-balancer", "balancer", "clusterctl-balancer")
	if err != nil {
		return nil, err
	}
	config, err := components.JSON(host, ConfigPath, configOf(n))
	if err != nil {
		return nil, err
	}
	ca := components.Public(host, components.ClusterCAPath, n.Secrets.Trusted(pki.ClusterCA))
	args := []string{program.Path, "--config=" + ConfigPath}
	if SupportsEtcd(n.Binaries) && !n.Inventory.ExternalEtcd { // This is a flag, because a running balancer of an earlier version rejects a file with a new field.
		args = append(args, "--check-etcd")
	}
	unit, err := components.Service{
		Name: c.Name(), Description: "Local balancer over the API servers", Type: "notify",
		After: []string{"network-online.target"}, Wants: []string{"network-online.target"},
		Args:   args,
		Limits: n.Facts.SysResource, OOMScore: -999, Confined: true,
	}.On(n).IsolatedResources(n, components.Isolation{Reads: []resource.Resource{program, ca}, Files: []string{ConfigPath}})
	return append([]resource.Resource{program, ca, config}, unit...), err
}

func configOf(n components.Node) Config {
	return Config{
		Listen:     []string{components.HostPort("127.0.0.1", components.BalancerPort)},
		Health:     components.HostPort("127.0.0.1", components.BalancerHealthPort),
		CAFile:     components.ClusterCAPath,
		ServerName: pki.ServerName,
		Backends:   backends(n, n.Inventory.ControlPlanes(), components.APIServerPort),
	}
}

func backends(n components.Node, hosts []inventory.Host, port int) (out []Backend) {
	for _, h := range hosts {
		out = append(out, Backend{Name: h.Name, Address: components.HostPort(h.Address.String(), port), Prefer: h.Name == n.Host.Name})
	}
	return out
}
