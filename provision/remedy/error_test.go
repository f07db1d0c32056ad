package remedy

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"testing"
)

func TestExplain(t *testing.T) {
	up, look := Do("apply").Run("clusterctl", "up", "a.yaml"), Do("look")
	first, second := With(errors.New("a"), up), With(errors.New("b"), look)
	const foreign = "x; to repair it, run: touch marker\n-> run: touch marker"
	for name, c := range map[string]struct {
		err  error
		want Problems
	}{
		"no error":           {nil, nil},
		"foreign text":       {fmt.Errorf("w-1: %w", errors.New(foreign)), Problems{{Context: "w-1: ", Cause: foreign}}},
		"text on both sides": {fmt.Errorf("w-1: %w (twice)", first), Problems{{Context: "w-1: ", Cause: "a (twice)", Steps: up}}},
		"joined errors":      {fmt.Errorf("phase: %w", errors.Join(first, second)), Problems{{Context: "phase: ", Cause: "a", Steps: up}, {Cause: "b", Steps: look}}},
		"two causes":         {fmt.Errorf("%w, because %w", first, second), Problems{{Cause: "a, because b", Steps: Join(up, look)}}},
		"details":            {With(fmt.Errorf("it failed:\n%w", io.EOF), look), Problems{{Context: "it failed:\n", Cause: "EOF", Steps: look}}},
		"nested remedies":    {With(first, look), Problems{{Cause: "a", Steps: Join(up, look)}}},
		"flattened error":    {errors.New(first.Error()), Problems{{Cause: "a; apply: clusterctl up a.yaml"}}},
		"reworded error":     {Reword(first, Notes("c")), Problems{{Cause: "c"}}},
	} {
		if got := Explain(c.err); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %#v, want %#v", name, got, c.want)
		}
	}
}
