package flannel

import (
	"clusterctl/components"
	"clusterctl/components/resource"
)

// offloadRule turns off checksum offload on the VXLAN device of vSphere hosts, because some versions of vmxnet3 corrupt
// the checksums of tunneled packets. udev applies the rule when flanneld creates the device.
func offloadRule(n components.Node) []resource.Resource {
	if n.Spec.Spec.Provider.VSphere == nil {
		return nil
	}
	return []resource.Resource{components.Public(n.Host.Name, "/etc/systemd/network/10-clusterctl-flannel.link", []byte(`# Written by clusterctl.
[Match]
OriginalName=flannel.1 flannel-v6.1

[Link]
MACAddressPolicy=none
TransmitChecksumOffload=false
`))}
}
