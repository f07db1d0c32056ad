package resume

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// SeedsVariable selects seeds as FIRST-LAST. If it is unset, the suite derives two from the commit.
const SeedsVariable = "CLUSTERCTL_SEEDS"

// ExhaustiveVariable turns sampling off if it is not empty.
const ExhaustiveVariable = "CLUSTERCTL_EXHAUSTIVE"

// EachSeed runs a subtest for each selected seed.
func EachSeed(t *testing.T, test func(t *testing.T, seed uint64)) {
	t.Helper()
	first, last := Seeds(t)
	for seed := first; seed <= last; seed++ {
		if !Run(t, fmt.Sprint("seed ", seed), func(t *testing.T) { test(t, seed) }) {
			t.Logf("replay with %s=%d-%[2]d", SeedsVariable, seed)
		}
	}
}

// Sample reports for each index of a list whether the selected seeds include it. Each seed includes every nth item, so n
// consecutive seeds include all.
func Sample(t *testing.T, n int) func(index int) bool {
	t.Helper()
	first, last := Seeds(t)
	period := uint64(n)
	exhaustive := os.Getenv(ExhaustiveVariable) != ""
	return func(index int) bool { return exhaustive || (uint64(index)+period-first%period)%period <= last-first }
}

// Cases returns the [Sample] of a catalogue whose cases are subtests of t, and the cases that failed in their last run.
// If the -run flag selects subtests by name, it returns the whole catalogue.
func Cases[Case any](t *testing.T, n int, catalogue []Case, name func(Case) string) []Case {
	t.Helper()
	if strings.Contains(flag.Lookup("test.run").Value.String(), "/") {
		return catalogue
	}
	var sample []Case
	included, failed := Sample(t, n), strings.Fields(os.Getenv(FailedVariable))
	for i, one := range catalogue {
		if included(i) || slices.Contains(failed, t.Name()+"/"+name(one)) {
			sample = append(sample, one)
		}
	}
	t.Logf("the seeds select %d of %d cases; %s=1 runs all", len(sample), len(catalogue), ExhaustiveVariable)
	return sample
}

// Seeds returns the range of the selected seeds.
func Seeds(t *testing.T) (first, last uint64) {
	t.Helper()
	if _, err := fmt.Sscanf(cmp.Or(os.Getenv(SeedsVariable), "1-2"), "%d-%d", &first, &last); err != nil || first > last {
		t.Fatalf("%s must be FIRST-LAST, such as 1-20 or 7-7", SeedsVariable)
	}
	return first, last
}
