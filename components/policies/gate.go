package policies

import (
	_ "embed"

	"clusterctl/components"
	"clusterctl/components/resource"
)

// GatePlugin is the CNI plugin that keeps pods from starting while the unit is down. The nftables rules cannot do that:
// they do not survive a reboot, and they would treat a new pod like the previous owner of its address.
const GatePlugin = "clusterctl-policy-gate"

// The plugin is a script so that it works with every bundle.
//
//go:embed gate.sh
var gateScript []byte

func gate(host string) resource.File {
	file := components.Public(host, components.CNIBinDir+"/"+GatePlugin, gateScript)
	file.Mode = 0o755
	return file
}
