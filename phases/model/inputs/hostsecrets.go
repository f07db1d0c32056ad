package inputs

import (
	"errors"
	"io/fs"
	"slices"

	"clusterctl/components"
	"clusterctl/components/autoscaler"
	"clusterctl/components/containerd"
	"clusterctl/components/hostconfig"
	"clusterctl/components/kubernetes"
	"clusterctl/components/offsite"
	"clusterctl/provision/spec"
)

// missingSecrets returns the secrets that hosts can keep, and whose files do not exist on this machine.
func missingSecrets(s *spec.Cluster, placeholders components.Texts) []components.HostSecret {
	all := slices.Concat(offsite.HostSecrets(s), kubernetes.HostSecrets(s), autoscaler.HostSecrets(s))
	if !s.Autoscales() { // Workers have these too, and cannot be read on standby.
		all = slices.Concat(all, containerd.HostSecrets(s), hostconfig.HostSecrets(s))
	}
	return slices.DeleteFunc(all, func(secret components.HostSecret) bool {
		if _, replaced := placeholders[secret.From]; replaced || secret.From.Path == "" {
			return true
		}
		_, err := s.ReadNamed(secret.From.Path)
		return !errors.Is(err, fs.ErrNotExist)
	})
}
