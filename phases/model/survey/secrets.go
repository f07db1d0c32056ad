package survey

import (
	"context"
	"maps"
	"slices"

	"clusterctl/components"
	"clusterctl/provision/fanout"
	"clusterctl/provision/host"
	"clusterctl/provision/inventory"
)

// readKeptSecrets reads each host's own values of the secrets that this machine lacks, and reports whether there are any.
func (s *survey) readKeptSecrets(ctx context.Context) (found bool, err error) {
	c := s.Cluster
	if len(c.MissingSecrets) == 0 {
		return false, nil
	}
	names := slices.Sorted(maps.Keys(s.snapshot.Reports))
	kept := make([]components.Texts, len(names))
	err = fanout.Each(ctx, s.Parallel, names, func(i int, name string) (err error) {
		if h, stays := c.Inventory.Get(name); stays {
			kept[i], err = s.secretsOn(ctx, h)
		}
		return err
	})
	s.snapshot.KeptSecrets = map[string]components.Texts{}
	for i, name := range names {
		if len(kept[i]) > 0 {
			s.snapshot.KeptSecrets[name] = kept[i]
		}
	}
	return len(s.snapshot.KeptSecrets) > 0, err
}

// secretsOn omits the secrets that cannot be read. The run reports them like those that the host lacks.
func (s *survey) secretsOn(ctx context.Context, h inventory.Host) (components.Texts, error) {
	handle, err := s.Hosts.Get(h.Name)
	if err != nil {
		return nil, err
	}
	out := components.Texts{}
	for _, secret := range s.Cluster.MissingSecretsOf(h) {
		read, err := handle.Run(ctx, host.Cmd{Args: []string{"cat", secret.Path}, Root: true})
		value := read.Stdout
		if secret.Extract != nil {
			value = secret.Extract(value)
		}
		if err == nil && len(value) > 0 { // An error can quote the secret, so it is not shown.
			out[secret.From] = value
		}
	}
	return out, nil
}
