package vsphere

import (
	"testing"

	"clusterctl/e2e/cloudtest"
)

func TestSecretHostFilesAreNotInUserData(t *testing.T) {
	cloudtest.VerifyHostFilesStayOut(t, "vsphere", run)
}
