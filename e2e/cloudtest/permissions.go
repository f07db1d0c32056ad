package cloudtest

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Permissions compares a list of permissions in the documentation with what the types of a program need.
// needs has those of each type, and below "" those that everything needs.
func Permissions(t *testing.T, documented, types []string, needs map[string][]string) {
	t.Helper()
	want := slices.Clone(needs[""])
	for _, typ := range types {
		its, known := needs[typ]
		if !known {
			t.Errorf("nobody says which permissions %s needs", typ)
		}
		want = append(want, its...)
	}
	slices.Sort(want)
	have := slices.Clone(documented)
	slices.Sort(have)
	if diff := cmp.Diff(slices.Compact(want), have); diff != "" {
		t.Errorf("documented are others than are needed (-needed +documented):\n%s", diff)
	}
}
