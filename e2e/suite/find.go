package main

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// testPackage is a package with tests of one build tag.
type testPackage struct {
	dir      string // relative to the module root, such as ./e2e
	tests    []string
	needs    map[string][]string // make targets by test
	subtests string              // the rest of a -run pattern, from its first slash
}

// pattern is the value of go test's -run flag.
func (p testPackage) pattern() string { return "^(" + strings.Join(p.tests, "|") + ")$" + p.subtests }

// findTests returns the tests of the module at root that compile only if the tag is set.
func findTests(root, tag string) ([]testPackage, error) {
	var packages []testPackage
	err := filepath.WalkDir(root, func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		if dir != root && outsideModule(dir) {
			return fs.SkipDir
		}
		p, err := taggedTests(dir, tag)
		if err != nil || len(p.tests) == 0 {
			return err
		}
		relative, err := filepath.Rel(root, dir)
		p.dir = "./" + relative
		packages = append(packages, p)
		return err
	})
	return packages, err
}

// outsideModule reports whether the pattern ./... omits the directory.
func outsideModule(dir string) bool {
	name := filepath.Base(dir)
	_, err := os.Stat(filepath.Join(dir, "go.mod"))
	return err == nil || name == "testdata" || strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_")
}

func taggedTests(dir, tag string) (testPackage, error) {
	p := testPackage{needs: map[string][]string{}}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return p, err
	}
	for _, entry := range entries {
		if !strings.HasSuffix(entry.Name(), "_test.go") {
			continue
		}
		needed, err := needsTag(dir, entry.Name(), tag)
		if err != nil {
			return p, err
		}
		if !needed {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(dir, entry.Name()), nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return p, err
		}
		for _, decl := range file.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Recv == nil && strings.HasPrefix(fn.Name.Name, "Test") {
				if p.needs[fn.Name.Name] = targetsOf(fn); fn.Name.Name != "TestMain" {
					p.tests = append(p.tests, fn.Name.Name)
				}
			}
		}
	}
	return p, nil
}

func needsTag(dir, name, tag string) (bool, error) {
	context := build.Default
	if untagged, err := context.MatchFile(dir, name); untagged || err != nil {
		return false, err
	}
	context.BuildTags = []string{tag}
	return context.MatchFile(dir, name)
}

// selectTests keeps the tests that match a -run pattern. An empty result is an error, so that a typo cannot pass.
func selectTests(packages []testPackage, pattern string) ([]testPackage, error) {
	top, _, _ := strings.Cut(pattern, "/")
	matcher, err := regexp.Compile(top)
	if err != nil {
		return nil, err
	}
	var selected []testPackage
	for _, p := range packages {
		p.tests = slices.DeleteFunc(slices.Clone(p.tests), func(name string) bool { return !matcher.MatchString(name) })
		p.subtests = pattern[len(top):]
		if len(p.tests) > 0 {
			selected = append(selected, p)
		}
	}
	if len(selected) == 0 {
		return nil, fmt.Errorf("no test with this build tag matches %q", top)
	}
	return selected, nil
}
