package vsphere

import (
	"os"
	"strings"
	"testing"

	"clusterctl/e2e/cloudtest"
)

// TestPrivilegesAreWhatTheProgramNeeds: docs/vsphere-privileges.txt is for whoever runs clusterctl. They are those
// of the methods that the provider calls for a type (vSphere Web Services API, required privileges).
func TestPrivilegesAreWhatTheProgramNeeds(t *testing.T) {
	text, err := os.ReadFile("../../../docs/vsphere-privileges.txt")
	if err != nil {
		t.Fatal(err)
	}
	cloudtest.Permissions(t, strings.Fields(string(text)), Types(), map[string][]string{
		folderType:  append(append(folderPrivileges(), cdromPrivileges()...), removeDisk),
		ruleType:    {editCluster},
		MachineType: append(datastorePrivileges(), readStorageProfiles, assignNetwork, assignToPool, applyRecommendation, deployTemplate, cloneMachine),
	})
}
