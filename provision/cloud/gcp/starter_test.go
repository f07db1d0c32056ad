package gcp

import (
	"testing"

	"clusterctl/e2e/cloudtest"
	"clusterctl/provision/spec"
)

func TestStarterFitsANewProject(t *testing.T) {
	var vCPUs, diskGB float64
	for _, a := range run(t, cloudtest.Cluster(t, string(spec.Example("gcp")))).Asked() {
		switch a.Type {
		case MachineType:
			n, known := map[any]float64{"e2-micro": 2, "e2-standard-2": 2}[a.Inputs["machineType"]]
			if !known {
				t.Errorf("%s has the type %v", a.Name, a.Inputs["machineType"])
			}
			vCPUs += n
			diskGB += a.Inputs["bootDisk"].(map[string]any)["initializeParams"].(map[string]any)["size"].(float64)
		case DiskType:
			diskGB += a.Inputs["size"].(float64)
		}
	}
	if vCPUs != 8 || diskGB != 180 {
		t.Errorf("the starter needs %v vCPUs and %v GB; docs/providers/gcp.md says 8 and 180, and a new project has 8 and 250", vCPUs, diskGB)
	}
}
