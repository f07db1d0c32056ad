// Package cni is the network plugins that the container runtime calls.
package cni

import (
	"clusterctl/components"
	"clusterctl/components/network"
	"clusterctl/components/policies"
	"clusterctl/components/resource"
)

// Component is the plugin programs on every host.
type Component struct{}

// Name is the component's name.
func (Component) Name() string { return "cni" }

// Resources gives the plugins at the place where every CNI expects them, and what the provider requires with any CNI.
func (Component) Resources(n components.Node) ([]resource.Resource, error) {
	names := append([]string{"bridge", "loopback", "host-local", "portmap"}, network.Of(n.Spec.Spec.Network).Plugins...)
	var out []resource.Resource
	for _, name := range names {
		b, err := n.Binary("cni-" + name)
		if err != nil {
			return nil, err
		}
		plugin := b.At(n.Host.Name, components.CNIBinDir+"/"+name, true)
		plugin.Shared = !network.Of(n.Spec.Spec.Network).Brought() // Calico installs its own copies at each start.
		out = append(out, plugin)
	}
	out = append(out, offloadRule(n)...)
	if !network.NeedsMetadataGuard(n.Spec.Spec) {
		return out, nil
	}
	guard, err := policies.MetadataGuard(n)
	return append(out, guard...), err
}
