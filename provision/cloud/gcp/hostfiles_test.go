package gcp

import (
	"testing"

	"clusterctl/provision/cloud/cloudtest"
)

func TestSecretHostFilesAreNotInUserData(t *testing.T) {
	cloudtest.VerifyHostFilesStayOut(t, "gcp", run)
}
