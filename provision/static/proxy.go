package static

import (
	"strings"

	"clusterctl/provision/inventory"
)

// proxy returns the host's ProxyCommand, or nil. hostToken and name replace the tokens %h and %n.
func (s *settings) proxy(hostToken, name string) (*inventory.Proxy, error) {
	command, err := s.first("ProxyCommand")
	if err != nil || command == "" || strings.EqualFold(command, "none") {
		return nil, err
	}
	if err := inventory.CheckProxyValue("%n", s.named); err != nil {
		return nil, err
	}
	// The result is expanded again for each connection, so %% stays.
	command, err = s.config.expand("ProxyCommand", command, map[byte]string{'%': "%%", 'h': hostToken, 'n': name, 'p': "%p", 'r': "%r"})
	return inventory.NewProxy([]string{"sh", "-c", "exec " + command}, ""), err
}

// ConfiguredProxy returns the ProxyCommand that the user's SSH configuration has for a machine of another provider, or
// nil. It tries the instance ID, the name and the address, and %h stands for the first of them that has a command.
func (p *Provider) ConfiguredProxy(h inventory.Host) (*inventory.Proxy, error) {
	if p.home == "" {
		return nil, nil
	}
	c := readSSHConfig(p.home, p.user)
	if c != nil && c.err != nil {
		return nil, c.err
	}
	for _, by := range []struct{ token, value string }{{"%i", h.Place.Instance()}, {"%n", h.Name}, {"%h", h.SSH.Address}} {
		if proxy, err := c.of(by.value, h.SSH.User, "").proxy(by.token, by.token); proxy != nil || err != nil {
			return proxy, err
		}
	}
	return nil, nil
}
