package operation

import (
	"slices"
	"testing"

	"clusterctl/phases/finding"
)

func TestDoctorListsCausesBeforeEffects(t *testing.T) {
	var got []string
	for _, f := range errorsFirst(causesFirst([]finding.Finding{
		{Code: "workloads", Severity: finding.SeverityWarning}, {Code: "addons", Severity: finding.SeverityError},
		{Code: "cordons", Severity: finding.SeverityWarning}, {Check: "drift", Severity: finding.SeverityError},
	})) {
		got = append(got, f.StableCode())
	}
	if want := []string{"drift", "addons", "cordons", "workloads"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
