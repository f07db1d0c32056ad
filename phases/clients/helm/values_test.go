package helm

import (
	"fmt"
	"testing"

	release "helm.sh/helm/v4/pkg/release/v1"

	"clusterctl/components/resource"
)

func TestValueChangesShowOnlyValuesThatWereNotSecret(t *testing.T) {
	plain := resource.Release{Values: []byte(`{"a":"new","n":2,"s":"open"}`), Redacted: []byte(`{"a":"new","n":2,"s":"open"}`)}
	secret := resource.Release{Values: []byte(`{"a":"new","n":2,"s":"canary"}`), Redacted: []byte(`{"a":"new","n":2,"s":"$S"}`)}
	copied := revisionLabels(plain, 2)
	copied[revisionLabel] = "3"
	for name, tt := range map[string]struct {
		labels map[string]string
		want   resource.Release
		shown  string
	}{
		"no secrets":                   {revisionLabels(plain, 3), plain, "[{change a old new} {change n 1 2} {change s before open}]"},
		"the same secrets":             {revisionLabels(secret, 3), secret, "[{change a old new} {change n 1 2} {change s (hidden) (hidden)}]"},
		"a value becomes secret":       {revisionLabels(plain, 3), secret, "[{change a old new} {change n 1 2} {change s (hidden) (hidden)}]"},
		"a value is no longer secret":  {revisionLabels(secret, 3), plain, "[{change a (hidden) new} {change n 1 2} {change s (hidden) open}]"},
		"an older clusterctl":          {map[string]string{revisionLabel: "3"}, plain, "[{change a (hidden) new} {change n 1 2} {change s (hidden) open}]"},
		"a label that Helm copied":     {copied, plain, "[{change a (hidden) new} {change n 1 2} {change s (hidden) open}]"},
		"a revision from the Helm CLI": {revisionLabels(plain, 2), plain, "[{change a (hidden) new} {change n (hidden) 2} {change s (hidden) open}]"},
	} {
		installed := &release.Release{Version: 3, Labels: tt.labels, Config: map[string]any{"a": "old", "n": 1, "s": "before"}}
		if got := fmt.Sprint(valueChanges(installed, tt.want)); got != tt.shown {
			t.Errorf("%s: got %s, want %s", name, got, tt.shown)
		}
	}
}
