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

func (o *clusterOptions) network(c *spec.Cluster) Network {
	return cmp.Or[Network](o.streams.Network, sshNetwork{sshhost.NewFleet(o.ssh().Scaled(c.Spec.Host.Scaled)), new(net.Dialer)})
}
