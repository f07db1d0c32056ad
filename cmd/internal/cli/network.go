package cli

import (
	"cmp"
	"context"
	"net"
	"time"

	"clusterctl/provision/host"
	"clusterctl/provision/host/sshhost"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// Network is how a command reaches hosts and API addresses.
type Network interface {
	Open(inventory.Host) host.Host
	DialContext(ctx context.Context, network, address string) (net.Conn, error)
	// LastDrop returns when a tunnel last ended an open connection.
	LastDrop() time.Time
}

type sshNetwork struct {
	*sshhost.Fleet
	*net.Dialer
}

// network takes from keys, which may be nil, the host keys that known_hosts lacks.
func (o *clusterOptions) network(c *spec.Cluster, keys *sshhost.SharedKeys) Network {
	options := o.ssh().Scaled(c.Spec.Host.Scaled)
	options.SharedKeys = keys
	return cmp.Or[Network](o.streams.Network, sshNetwork{sshhost.NewFleet(options), new(net.Dialer)})
}
