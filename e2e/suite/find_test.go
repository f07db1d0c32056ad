package main

import (
	"os"
	"slices"
	"testing"
	"testing/fstest"
)

func TestSuiteSelectsOnlyTaggedTests(t *testing.T) {
	file := func(constraint, declarations string) *fstest.MapFile {
		return &fstest.MapFile{Data: []byte(constraint + "\n\npackage p\n" + declarations)}
	}
	root := t.TempDir()
	err := os.CopyFS(root, fstest.MapFS{
		"go.mod":               {},
		"a/unit_test.go":       file("", "func TestUnit() {}"),
		"a/long_test.go":       file("//go:build long", "func TestOne() {}\nfunc TestTwo_Words() {}\nfunc helper() {}\nfunc (x) TestMethod() {}"),
		"a/main_test.go":       file("//go:build long || soak", "func TestMain() {}"),
		"a/soak_test.go":       file("//go:build soak", "func TestSoak() {}"),
		"a/testdata/x_test.go": file("//go:build long", "func TestData() {}"),
		"b/long_test.go":       file("//go:build long && !plan9", "func TestUnit() {}"),
		"nested/go.mod":        {},
		"nested/long_test.go":  file("//go:build long", "func TestNested() {}"),
	})
	if err != nil {
		t.Fatal(err)
	}
	packages, err := findTests(root, "long")
	if err != nil {
		t.Fatal(err)
	}
	for pattern, want := range map[string][]string{
		"":            {"./a ^(TestOne|TestTwo_Words)$", "./b ^(TestUnit)$"},
		"One/Sub/Sub": {"./a ^(TestOne)$/Sub/Sub"},
		"TestSoak":    nil,
		"(":           nil,
	} {
		selected, err := selectTests(packages, pattern)
		var got []string
		for _, p := range selected {
			got = append(got, p.dir+" "+p.pattern())
		}
		if !slices.Equal(got, want) || (err != nil) != (want == nil) {
			t.Errorf("pattern %q selects %q with error %v, want %q", pattern, got, err, want)
		}
	}
}

// A test in a file with two tags would run twice.
func TestSuitesDoNotOverlap(t *testing.T) {
	suiteOf := map[string]string{}
	for _, tag := range []string{"e2e", "long", "soak", "realclouds", "conformance"} {
		packages, err := findTests("../..", tag)
		if err != nil || len(packages) == 0 {
			t.Fatalf("tag %s has %d packages, error %v", tag, len(packages), err)
		}
		for _, p := range packages {
			for _, name := range p.tests {
				if other := suiteOf[p.dir+name]; other != "" {
					t.Errorf("%s in %s has the tags %s and %s", name, p.dir, other, tag)
				}
				suiteOf[p.dir+name] = tag
			}
		}
	}
}
