package aws

import (
	"testing"

	"clusterctl/e2e/cloudtest"
)

func TestSecretHostFilesAreNotInUserData(t *testing.T) {
	cloudtest.VerifyHostFilesStayOut(t, "aws", run)
}
