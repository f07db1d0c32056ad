package spec

import (
	"strings"
	"testing"
)

func TestAllowRemoveNamesOnlyHostsThatLeftTheSpec(t *testing.T) {
	if _, err := Parse("dev.yaml", []byte(strings.Replace(string(Example("local")), "\nspec:\n", "\nspec:\n  allowRemove: [dev-cp-2]\n", 1))); err != nil {
		t.Error(err)
	}
	_, err := Parse("dev.yaml", []byte(strings.Replace(string(Example("local")), "\nspec:\n", "\nspec:\n  allowRemove: [dev-cp-1]\n", 1)))
	if err == nil || !strings.Contains(err.Error(), "host dev-cp-1 is still in the spec; delete either this entry or the host") {
		t.Errorf("error %v", err)
	}
}
