package resume

import (
	"flag"
	"slices"
	"testing"
)

func TestConsecutiveSeedsSampleEveryItem(t *testing.T) {
	t.Setenv(ExhaustiveVariable, "")
	for seeds, want := range map[string][]int{"5-5": {1, 5}, "7-8": {0, 3, 4, 7}, "2-5": {0, 1, 2, 3, 4, 5, 6, 7}} {
		t.Setenv(SeedsVariable, seeds)
		var got []int
		for i := range 8 {
			if Sample(t, 4)(i) {
				got = append(got, i)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("seeds %s select %v, want %v", seeds, got, want)
		}
	}
}

func TestCasesAreSampledUnlessNamedOrFailed(t *testing.T) {
	all := []string{"a", "b", "c", "d"}
	run := flag.Lookup("test.run").Value
	defer func(before string) { _ = run.Set(before) }(run.String())
	t.Setenv(SeedsVariable, "5-5")
	for _, c := range []struct {
		pattern, exhaustive, failed string
		want                        []string
	}{
		{pattern: "TestX", want: []string{"b", "d"}},
		{pattern: "TestX", failed: t.Name() + "/c", want: []string{"b", "c", "d"}},
		{pattern: "TestX/a", want: all},
		{pattern: "TestX", exhaustive: "1", want: all},
	} {
		t.Setenv(FailedVariable, c.failed)
		t.Setenv(ExhaustiveVariable, c.exhaustive)
		if err := run.Set(c.pattern); err != nil {
			t.Fatal(err)
		}
		if got := Cases(t, 2, all, func(name string) string { return name }); !slices.Equal(got, c.want) {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
