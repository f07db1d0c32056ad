package release

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestComponentAtAnotherPatchKeepsNothingOfThePinnedOne(t *testing.T) {
	r, err := For(Supported()[0])
	if err != nil {
		t.Fatal(err)
	}
	text := func(c Component) string {
		data, err := json.Marshal(c)
		if err != nil {
			t.Fatal(err)
		}
		return string(data)
	}
	for _, c := range r.Components {
		if !c.Patchable() {
			continue
		}
		before, pinned, other := text(c), strings.TrimPrefix(c.Version, "v"), minorName(c.Version)+".999"
		if got, want := text(c.At("v"+other)), strings.ReplaceAll(before, pinned, other); got != want {
			t.Errorf("%s is\n%s\nwant\n%s", c.Name, got, want)
		}
		if text(c) != before {
			t.Errorf("At changed the pinned %s", c.Name)
		}
	}
}
