package cli

import (
	"cmp"
	"context"
	"net"
	"time"

	"clusterctl/phases/storage/state"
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

// sharedHostKeys returns nil unless the hosts exist already. The other providers record the keys of the machines that they create.
func sharedHostKeys(c *spec.Cluster, dir *state.Dir) *sshhost.SharedKeys {
	if c.Spec.Provider.SSH == nil {
		return nil
	}
	return &sshhost.SharedKeys{Stored: dir.HostKey}
}

// network takes from keys, which may be nil, the host keys that known_hosts lacks.
func (o *clusterOptions) network(c *spec.Cluster, keys *sshhost.SharedKeys) Network {
	options := o.ssh().Scaled(c.Spec.Host.Scaled)
	options.SharedKeys = keys
	return cmp.Or[Network](o.streams.Network, sshNetwork{sshhost.NewFleet(options), new(net.Dialer)})
}
