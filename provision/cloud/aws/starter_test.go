package aws

import (
	"testing"

	"clusterctl/e2e/cloudtest"
	"clusterctl/provision/spec"
)

func TestStarterFitsANewAccount(t *testing.T) {
	freePlan := map[any]int{"t3.micro": 2, "t3.small": 2, "c7i-flex.large": 2, "m7i-flex.large": 2} // with their vCPUs
	var vCPUs, addresses int
	for _, a := range run(t, cloudtest.Cluster(t, string(spec.Example("aws")))).Asked() {
		switch a.Type {
		case MachineType:
			n, allowed := freePlan[a.Inputs["instanceType"]]
			if !allowed {
				t.Errorf("the Free plan rejects %v for %s", a.Inputs["instanceType"], a.Name)
			}
			vCPUs += n
		case eipType:
			addresses++
		}
	}
	if vCPUs != 4 || addresses != 4 {
		t.Errorf("the starter needs %d vCPUs and %d Elastic IPs; docs/providers/aws.md says 4 of each, and the default quotas are 5", vCPUs, addresses)
	}
}
