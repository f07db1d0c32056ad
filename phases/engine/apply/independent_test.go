package apply

import (
	"strings"
	"testing"

	"clusterctl/components/resource"
	"clusterctl/phases/model/plan"
)

func TestOnlyConfigurationOfOneKindIsAppliedTogether(t *testing.T) {
	for kinds, want := range map[string]int{
		"Namespace Namespace ConfigMap": 2, "Service Service": 1, "Secret deletion Secret": 1, "deletion deletion": 1,
		strings.Repeat("Secret ", 100): parallelObjects,
	} {
		var steps []plan.Step
		for kind := range strings.FieldsSeq(kinds) {
			m, err := resource.ManifestOf(object{"apiVersion": "v1", "kind": kind, "metadata": object{"name": "a"}})
			if err != nil {
				t.Fatal(err)
			}
			if steps = append(steps, plan.Step{Want: m}); kind == "deletion" {
				steps[len(steps)-1].Want = resource.NoObject{Name: "Secret/a/b"}
			}
		}
		if got := independent(steps); got != want {
			t.Errorf("%s: got %d, want %d", kinds, got, want)
		}
	}
}
