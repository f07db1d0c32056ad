package spec_test

import (
	"strings"
	"testing"
)

func TestSSHCloudControllerNamesAnAddon(t *testing.T) {
	with := func(addon string) string {
		return strings.Replace(ssh("name: a, address: 192.0.2.1"), "{ssh: {}}", "{ssh: {cloudController: {addon: "+addon+"}}}", 1) +
			"  addons: {manifests: [{name: proxmox, path: p.yaml}], charts: [{name: hcloud, chart: ./hcloud}]}\n"
	}
	const problem = "6: spec.provider.ssh.cloudController.addon: must be the name of an entry in spec.addons.manifests or spec.addons.charts, got "
	check(t, specCases{
		"manifest": {with("proxmox"), nil},
		"chart":    {with("hcloud"), nil},
		"unknown":  {with("openstack"), []string{problem + `"openstack"`}},
	})
}
