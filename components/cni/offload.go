package cni

import (
	"strings"

	"clusterctl/components"
	"clusterctl/components/network"
	"clusterctl/components/resource"
)

// offloadRule turns off checksum offload on the VXLAN devices of vSphere hosts, because some versions of vmxnet3 corrupt
// the checksums of tunneled packets. udev applies the rule when the CNI creates a device.
func offloadRule(n components.Node) []resource.Resource {
	name, devices := network.Tunnels(n.Spec.Spec.Network)
	if n.Spec.Spec.Provider.VSphere == nil || len(devices) == 0 {
		return nil
	}
	return []resource.Resource{components.Public(n.Host.Name, "/etc/systemd/network/10-clusterctl-"+name+".link", []byte(`# Written by clusterctl.
[Match]
OriginalName=`+strings.Join(devices, " ")+`

[Link]
MACAddressPolicy=none
TransmitChecksumOffload=false
`))}
}
