package spec_test

import (
	"strings"
	"testing"
)

func TestAddonAfterIsValidated(t *testing.T) {
	for _, c := range []struct{ first, second, chart, want string }{
		{"c", "a, c", "", ""},
		{"", "a, nope", "", `spec.addons.manifests[1].after[1]: unknown add-on "nope"; the spec has: a, b, c`},
		{"", "", "nope", `spec.addons.charts[0].after[0]: unknown add-on "nope"`},
		{"a", "", "", "spec.addons.manifests[0].after: forms a cycle: a after a"},
		{"b", "c", "b", "spec.addons.manifests[1].after: forms a cycle: b after c after b"},
	} {
		got := strings.Join(problemsOf(t, local(`  addons:
    manifests:
    - {name: a, path: a.yaml, after: [`+c.first+`]}
    - {name: b, path: b.yaml, after: [`+c.second+`]}
    charts:
    - {name: c, chart: ./c, after: [`+c.chart+`]}
`)), "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("got problems %q, want %q", got, c.want)
		}
	}
}
