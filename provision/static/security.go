package static

import (
	"sync"

	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// Security returns a function that looks up a host's security settings in the spec. A host gets its own settings only at
// the address that the spec gives it. Any other host gets those of spec.provider.ssh.
func (p *Provider) Security(s *spec.Cluster) func(inventory.Host) inventory.Security {
	specified := sync.OnceValue(func() inventory.Inventory {
		inv, _ := p.plan(s) // Inventory reports the error.
		return inv
	})
	return func(h inventory.Host) inventory.Security {
		login := sshOf(s, spec.Host{})
		if own, found := specified().Get(h.Name); found && own.SSH.SameRoute(h.SSH) {
			login = own.SSH
		}
		return inventory.Security{KnownHostsPath: login.KnownHostsPath, Insecure: login.Insecure, SudoPassword: login.SudoPassword}
	}
}
