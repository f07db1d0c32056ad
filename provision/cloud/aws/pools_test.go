package aws

import (
	"fmt"
	"strings"
	"testing"

	"clusterctl/e2e/apicheck"
	"clusterctl/e2e/cloudtest"
	"clusterctl/provision/spec"
)

func TestAPoolsLongestUserDataFitsEC2(t *testing.T) {
	disks := ""
	for i := range spec.MaxDataDisks {
		disks += fmt.Sprintf("{name: longestnam%d, mountPath: /%[1]d, sizeGiB: 16000},", i)
	}
	c := parse(t, bastion+"\n      pools: [{name: default, dataDisks: ["+disks+"], userData: '#!"+strings.Repeat("x", 7998-102*spec.MaxDataDisks)+"'}]")
	text := run(t, c).Find(t, MachineType, "dev-default-1").Inputs["userData"].(string)
	if err := apicheck.UserData(t, text); err != nil || len(text) > 16<<10-200 {
		t.Errorf("%d bytes: %v", len(text), err)
	}
}

func TestAnExistingBucketGetsOnlyTheDocuments(t *testing.T) {
	c := parse(t, bastion+"\n      workloadIdentity: {bucket: shared, existingBucket: true, prefix: dev}")
	c.Seen.Inputs = map[string]map[string]map[string]any{objectType: {"dev-issuer-keys": {"content": "published keys"}}}
	r := run(t, c)
	if text := cloudtest.Text(r.Asked()); strings.Count(text, "\naws:s3/") != 2 || !strings.Contains(text, `url: "https://shared.s3.eu-central-1.amazonaws.com/dev"`) {
		t.Error(text)
	}
	if in := r.Find(t, objectType, "dev-issuer-keys").Inputs; in["key"] != "dev/openid/v1/jwks" || in["content"] != "published keys" {
		t.Errorf("a run without the cluster's keys writes %v", in)
	}
}
