package check

import (
	"testing"

	"clusterctl/provision/spec"
)

func TestAmbiguousValuesAreWarningsWithTheirLine(t *testing.T) {
	in := Input{Env: withPolicy(spec.Network{})}
	in.Cluster.Spec.Warnings = []spec.Problem{{File: "base.yaml", Line: 7, Field: "values.public", Message: "means false"}}
	if found := ambiguousValues(t.Context(), in); len(found) != 1 || found[0].Blocks() || found[0].Message != "base.yaml:7: values.public: means false" {
		t.Errorf("got %+v", found)
	}
}
