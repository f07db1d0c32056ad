package resume

import (
	"slices"
	"testing"
)

func TestConsecutiveSeedsSampleEveryItem(t *testing.T) {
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
