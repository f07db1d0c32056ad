package linux

import (
	"clusterctl/components"
	"clusterctl/components/resource"
)

// networkd keeps systemd-networkd from deleting a CNI's routes and routing rules when it restarts, as it does after a
// package upgrade. It reads the file at that restart. flannel has routes only on its own devices, and needs no such file.
func networkd(host string) resource.Resource {
	const text = "# Written by clusterctl.\n[Network]\nManageForeignRoutes=no\nManageForeignRoutingPolicyRules=no\n"
	return components.Public(host, "/etc/systemd/networkd.conf.d/zz-clusterctl.conf", []byte(text))
}
