package linux

import (
	"slices"
	"strings"

	"clusterctl/components"
	"clusterctl/components/network"
	"clusterctl/components/resource"
)

// networkManager marks the cluster's network devices as unmanaged. "+=" keeps the host's own list (NetworkManager.conf(5)).
func networkManager(host string, more ...string) []resource.Resource {
	// The bridge plugin names a pod's device "veth" and eight hex digits. NetworkManager would detach it from the bridge.
	devices := slices.Concat(network.Left().Devices, []string{"veth????????"}, more)
	text := "# Written by clusterctl.\n[keyfile]\nunmanaged-devices+=interface-name:" + strings.Join(devices, ";interface-name:") + "\n"
	return reloaded(host, "NetworkManager", components.Public(host, "/etc/NetworkManager/conf.d/zz-clusterctl.conf", []byte(text)))
}

// reloaded returns a daemon's configuration files, followed by its reload.
func reloaded(host, daemon string, files ...resource.Resource) []resource.Resource {
	reload := resource.Reload{Host: host, Daemon: daemon}
	for _, f := range files {
		reload.Paths, reload.Inputs = append(reload.Paths, f.Key().Name), append(reload.Inputs, f.Digest())
	}
	return append(files, reload)
}
