package components_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/components/linux"
	"clusterctl/components/resource"
	"clusterctl/provision/inventory"
)

func TestCNIPresetsPrepareFirewalldAndNetworkManager(t *testing.T) {
	for cni, texts := range map[string][]string{
		"cilium": {`<port protocol="udp" port="8472"/>`, `<port protocol="tcp" port="4240"/>`, "interface-name:lxc*"},
		"calico": {`<port protocol="udp" port="4789"/>`, `<port protocol="tcp" port="5473"/>`, "interface-name:cali*"},
	} {
		n := inCloud(t, gcpProvider, inventory.Place{})[1]
		n.Spec.Spec.Network.CNI, n.Spec.Spec.Host.Firewalld = cni, "manage"
		n.Facts.Firewalld, n.Facts.NetworkManager = true, true
		resources, err := linux.Component{}.Resources(n)
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range texts {
			if !slices.ContainsFunc(resources, func(r resource.Resource) bool {
				f, _ := r.(resource.File)
				return strings.Contains(string(f.Content), text)
			}) {
				t.Errorf("%s: no file has %s", cni, text)
			}
		}
	}
}
