package aws

import (
	"testing"

	"clusterctl/provision/cloud/cloudtest"
)

func TestSecretHostFilesAreNotInUserData(t *testing.T) {
	cloudtest.VerifyHostFilesStayOut(t, "aws", run)
}
