package cloud

import (
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// configuredProxies returns the ProxyCommand of each existing machine, if the spec takes it from the SSH configuration.
func (p *Provider) configuredProxies(k known) (map[string]*inventory.Proxy, error) {
	if !k.cluster.Spec.Spec.Provider.Cloud().UseSSHConfig || p.opts.ConfiguredProxy == nil {
		return nil, nil
	}
	out := map[string]*inventory.Proxy{}
	for _, h := range p.inventory(k).Hosts {
		if h.Place.ProviderID == "" {
			continue
		}
		proxy, err := p.opts.ConfiguredProxy(h)
		if err != nil {
			return nil, remedy.Refuse("%s.useSSHConfig: %v", k.kind.field, err)
		}
		out[h.Name] = proxy
	}
	return out, nil
}
