package components_test

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/components/cni"
	"clusterctl/components/flannel"
	"clusterctl/components/network"
	"clusterctl/components/resource"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestVXLANPortAndOffload(t *testing.T) {
	for provider, offloadOff := range map[string]bool{vsphereProvider: true, gcpProvider: false} {
		n := inCloud(t, provider, inventory.Place{})[1]
		n.Spec.Spec.Network.VXLANPort = 8473
		resources, err := flannel.Component{}.Resources(n)
		if err != nil {
			t.Fatal(err)
		}
		plugins, err := cni.Component{}.Resources(n)
		if err != nil {
			t.Fatal(err)
		}
		resources = append(resources, plugins...)
		has := func(text string) bool {
			return slices.ContainsFunc(resources, func(r resource.Resource) bool {
				f, ok := r.(resource.File)
				return ok && strings.Contains(string(f.Content), text)
			})
		}
		if !has(`"Port": 8473`) || has("TransmitChecksumOffload=false") != offloadOff {
			t.Errorf("%s: wrong flannel configuration or offload rule", provider)
		}
		if got := network.NodePeerPorts(n.Spec.Spec.Network, spec.Addons{}); !slices.Equal(got, []spec.Ports{{Protocol: "udp", First: 8473, Last: 8473}}) {
			t.Errorf("firewalls open %v", got)
		}
	}
}
