package cluster

import (
	"maps"
	"slices"

	"clusterctl/components"
	"clusterctl/provision/inventory"
)

// MissingSecretsOf returns the secrets that a host needs and this machine lacks.
func (c *Model) MissingSecretsOf(h inventory.Host) []components.HostSecret {
	return slices.DeleteFunc(slices.Clone(c.MissingSecrets), func(s components.HostSecret) bool { return !s.On(c.Inventory, h) })
}

// Keeps reports whether a host has its own value of a missing secret.
func (c *Model) Keeps(host string, secret components.HostSecret) bool {
	_, kept := c.keptSecrets[host][secret.From]
	return kept
}

// TextsOf returns the spec's texts with the secrets that a host keeps. No other host may get them.
func (c *Model) TextsOf(host string) components.Texts {
	if len(c.keptSecrets[host]) == 0 {
		return c.Texts
	}
	out := maps.Clone(c.keptSecrets[host])
	maps.Copy(out, c.Texts)
	return out
}
