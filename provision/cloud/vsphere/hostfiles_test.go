package vsphere

import (
	"testing"

	"clusterctl/provision/cloud/cloudtest"
)

func TestSecretHostFilesAreNotInUserData(t *testing.T) {
	cloudtest.VerifyHostFilesStayOut(t, "vsphere", run)
}
