package linux

import (
	"slices"
	"testing"

	"clusterctl/components"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

func TestExposedMetricsOpenTheNodeExporterToPeersOnly(t *testing.T) {
	for _, role := range []inventory.Role{inventory.ControlPlane, inventory.Etcd, inventory.Worker} {
		for _, exposed := range []bool{false, true} {
			n := components.Node{Spec: &spec.Cluster{}, Host: inventory.Host{Role: role}}
			n.Spec.Spec.ControlPlane.ExposeMetrics = exposed
			if slices.Contains(peerPorts(n), tcpPort(9100)) != exposed || slices.Contains(clientPorts(n), tcpPort(9100)) {
				t.Errorf("%s with exposeMetrics %t: peers reach %v, and clients %v", role, exposed, peerPorts(n), clientPorts(n))
			}
		}
	}
}
