package backup

import (
	"slices"
	"testing"

	"clusterctl/provision/spec"
)

func TestRestoreNeedsNoKeyOfASupersededRevision(t *testing.T) {
	needed, err := sample(new(spec.Cluster), revisions(t,
		"secrets/rewritten", "k8s:enc:kms:v2:vault:data", "secrets/deleted", "k8s:enc:kms:v2:vault:data", "secrets/kept", "k8s:enc:aescbc:v1:old:data",
		"secrets/rewritten", "k8s:enc:secretbox:v1:new:data", "secrets/deleted", "").Path)
	if want := []string{"new", "old"}; err != nil || !slices.Equal(needed.names(), want) {
		t.Errorf("got %v and error %v, want %v", needed.names(), err, want)
	}
}
