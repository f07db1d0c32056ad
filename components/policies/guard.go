package policies

import (
	"clusterctl/components"
	"clusterctl/components/resource"
)

// guardMetadata blocks pods from the metadata server of GCP, except for DNS (Compute Engine, "About VM metadata"). On AWS,
// the instance's hop limit does this.
const guardMetadata = "--guard=169.254.169.254"

// MetadataGuard returns the unit for a node whose CNI enforces NetworkPolicies itself. The unit only blocks the metadata
// server, so it needs neither the API server nor the network.
func MetadataGuard(n components.Node) ([]resource.Resource, error) {
	name := Component{}.Name()
	program, err := n.Program(name, "policies", name)
	if err != nil {
		return nil, err
	}
	unit, err := components.Service{
		Name: name, Description: "Guard of the cloud metadata server", Type: "notify",
		Args: []string{program.Path, ignore, guardMetadata}, Limits: n.Facts.SysResource, OOMScore: -900, Networks: true,
	}.On(n).Resources(n.Host.Name, program)
	return append([]resource.Resource{program}, unit...), err
}
