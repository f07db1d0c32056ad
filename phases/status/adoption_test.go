package status

import (
	"testing"

	"clusterctl/phases/finding"
	"clusterctl/phases/state"
	"clusterctl/provision/remedy"
)

func TestUnfinishedAdoptionReplacesRemedies(t *testing.T) {
	problem := finding.Finding{Remedy: "run up"}
	for adoption, want := range map[*Adoption]remedy.Text{
		nil: "run up",
		{Stage: state.Converted, Remedy: "finalize"}: "run up",
		{Stage: state.Converting, Remedy: "resume"}:  "resume",
	} {
		if got := adoption.remedyFor(problem); got != want {
			t.Errorf("%+v: remedy %q, want %q", adoption, got, want)
		}
	}
}
