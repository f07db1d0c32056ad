package aws

import (
	"testing"

	"clusterctl/e2e/standin"

	"github.com/google/go-cmp/cmp"
)

func TestDNSRecordIsAnAliasOfTheLoadBalancer(t *testing.T) {
	c := parse(t, bastion)
	c.Spec.Spec.Provider.AWS.DNSZone, c.Spec.Spec.ControlPlane.Endpoint = "Z123", "API.example.com:6443"
	got := run(t, c).Find(t, recordType, "dev-api").Inputs
	want := map[string]any{"zoneId": "Z123", "name": "api.example.com", "type": "A", "aliases": []any{
		map[string]any{"name": "dnsName of dev-api", "zoneId": "zoneId of dev-api", "evaluateTargetHealth": false},
	}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	fields, err := standin.RealFields(t.Context(), "../../../e2e/standin/sdk", "aws", []string{recordType})
	if problems := fields.Problems(recordType, got); err != nil || len(problems) > 0 {
		t.Errorf("problems %v, error %v", problems, err)
	}
}
