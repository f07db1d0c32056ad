package check

import (
	"strings"
	"testing"
)

func TestRuntimeConfigWarnsAboutRemovedAPIs(t *testing.T) {
	const config = "api/all=true,apps/v1=true,batch/v1beta1=false,resource.k8s.io/v1beta1=true"
	if got := unservedAPIs("v1.37.4", config); len(got) > 0 {
		t.Errorf("1.37 serves every enabled API: %+v", got)
	}
	got := unservedAPIs("v1.38.0-rc.0", config)
	if len(got) != 1 || !strings.Contains(got[0].Message, "resource.k8s.io/v1beta1, which Kubernetes does not serve from version 1.38") ||
		got[0].Remedy.String() != "move its clients to a newer API version, and remove the entry from spec.kubernetes.apiServerArgs" {
		t.Errorf("1.38: %+v", got)
	}
}
