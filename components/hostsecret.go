package components

import (
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// HostSecret is a secret that the spec names and hosts store. If its file is missing, each host keeps its own value.
type HostSecret struct {
	Field string // of the spec
	From  spec.Elsewhere
	Path  string // of the file on the hosts
	On    func(inventory.Inventory, inventory.Host) bool
	// Extract returns the secret in the content of Path, or nil. If it is nil, the whole content is the secret.
	Extract func(content []byte) []byte
	// Without says what fails on a host that lacks the secret. It is empty if such a host cannot work at all.
	Without string
}

// OnControlPlanes is a value for HostSecret.On.
func OnControlPlanes(_ inventory.Inventory, h inventory.Host) bool {
	return h.Role == inventory.ControlPlane
}
