package main

import (
	"slices"
	"testing"
)

func TestExclusivePackagesRunAlone(t *testing.T) {
	packages := []testPackage{
		{dir: "./e2e", tests: []string{"TestA"}, subtests: "/x"},
		{dir: "./phases", tests: []string{"TestB", "TestC"}, subtests: "/x"},
		{dir: "./pki", tests: []string{"TestD"}, subtests: "/x"},
	}
	want := [][]string{{"-run", "^(TestA)$/x", "./e2e"}, {"-run", "^(TestB|TestC|TestD)$/x", "./phases", "./pki"}}
	if got := testRuns(packages); !slices.EqualFunc(got, want, slices.Equal) {
		t.Errorf("runs %q, want %q", got, want)
	}
	if got := testRuns(packages[:1]); !slices.EqualFunc(got, want[:1], slices.Equal) {
		t.Errorf("runs %q, want %q", got, want[:1])
	}
}
