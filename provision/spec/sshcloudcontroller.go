package spec

import (
	"fmt"
	"slices"
)

// SSHCloudController is an external cloud controller manager for existing hosts.
type SSHCloudController struct {
	// Name of the entry in spec.addons.manifests or spec.addons.charts that deploys the controller. It is installed before cluster DNS.
	Addon string `json:"addon"`
}

// CloudControllerAddon returns the name of the add-on that initializes nodes, or "" if there is none.
func (p Provider) CloudControllerAddon() string {
	if p.SSH == nil || p.SSH.CloudController == nil {
		return ""
	}
	return p.SSH.CloudController.Addon
}

func (v *validator) checkSSHCloudController() {
	if ssh := v.c.Spec.Provider.SSH; ssh == nil || ssh.CloudController == nil {
		return
	}
	var names []string
	for _, m := range v.c.Spec.Addons.Manifests {
		names = append(names, m.Name)
	}
	for _, c := range v.c.Spec.Addons.Charts {
		names = append(names, c.Name)
	}
	if name := v.c.Spec.Provider.CloudControllerAddon(); !slices.Contains(names, name) {
		v.add(at("provider", "ssh", "cloudController", "addon"),
			fmt.Sprintf("must be the name of an entry in spec.addons.manifests or spec.addons.charts, got %q", name), suggestValue(name, names))
	}
}
