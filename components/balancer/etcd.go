package balancer

import (
	"github.com/hashicorp/go-version"

	"clusterctl/components"
	"clusterctl/components/resource"
)

const (
	// EtcdName is the unit, without suffix, of the balancer between an API server and the etcd members.
	EtcdName = "clusterctl-etcd-balancer"
	// EtcdUnit is that unit with its suffix.
	EtcdUnit = EtcdName + ".service"
	// EtcdConfigPath is the file that lists the members.
	EtcdConfigPath = components.KubernetesDir + "/etcd-balancer.json"
)

// SupportsEtcd reports whether the balancer of a bundle can check etcd members.
func SupportsEtcd(binaries map[string]components.Binary) bool {
	v, err := version.NewSemver(binaries[Component{}.Name()].Version)
	return err == nil && v.GreaterThanOrEqual(version.Must(version.NewSemver("v1.1.0")))
}

// BalancesEtcd reports whether the API servers reach etcd through the balancer. etcd's own client goes round robin over all
// members that accept connections. The certificates of an external etcd are not valid for the balancer's address.
func BalancesEtcd(n components.Node) bool {
	return len(n.Inventory.Members()) > 1 && SupportsEtcd(n.Binaries)
}

// EtcdURL is the etcd endpoint of an API server that uses the balancer.
func EtcdURL() string { return components.URL("https", "127.0.0.1", components.EtcdBalancerPort) }

// ForEtcd returns the files of the etcd balancer. They are inputs of the API server's unit. systemd starts, stops and restarts
// both units together, so a new binary or member list never cuts the connections of a running API server.
func ForEtcd(n components.Node, apiServerUnit string) ([]resource.Resource, error) {
	// During a reversible upgrade, the node's balancer comes from another bundle, so the two cannot share a file.
	binary, err := n.Program(Component{}.Name(), "balancer", EtcdName)
	if err != nil {
		return nil, err
	}
	settings := Config{
		Listen: []string{components.HostPort("127.0.0.1", components.EtcdBalancerPort)},
		Health: components.HostPort("127.0.0.1", components.EtcdBalancerHealthPort),
		CAFile: components.EtcdCAPath, ServerName: "127.0.0.1", EtcdClientFile: components.EtcdClientPath,
		Backends: backends(n, n.Inventory.Members(), components.EtcdClientPort),
	}
	config, err := components.JSON(n.Host.Name, EtcdConfigPath, settings)
	if err != nil {
		return nil, err
	}
	unit, err := components.Service{
		Name: EtcdName, Description: "Local balancer over the etcd members", Type: "notify", PartOf: apiServerUnit,
		After: []string{"network-online.target"}, Args: []string{binary.Path, "--config=" + EtcdConfigPath},
		Limits: n.Facts.SysResource, OOMScore: -999, Confined: true,
	}.On(n).File(n.Host.Name)
	return []resource.Resource{binary, config, unit}, err
}

// EtcdAbsent returns the removal of the etcd balancer from a host.
func EtcdAbsent(host string) []resource.Resource {
	return []resource.Resource{
		resource.NoUnit{Host: host, Name: EtcdUnit},
		resource.NoFile{Host: host, Path: components.UnitDir + "/" + EtcdUnit},
		resource.NoFile{Host: host, Path: EtcdConfigPath},
	}
}
