package architecture

import (
	"slices"
	"strings"
	"testing"
)

func TestSimulatedWorldDoesNotKnowThePlan(t *testing.T) {
	for _, p := range list(t) {
		if p.path() == "e2e/world" {
			if i := slices.IndexFunc(p.Imports, func(name string) bool { return strings.HasPrefix(name, module+"phases") }); i >= 0 {
				t.Errorf("e2e/world imports %s", p.Imports[i])
			}
			return
		}
	}
	t.Error("e2e/world is missing")
}
