package main

import (
	"context"
	"fmt"
	"go/ast"
	"os"
	"slices"
	"strings"
)

// buildDirective in the comment of a test names the make targets that it needs. Those of TestMain apply to the package.
const buildDirective = "//suite:make "

// targetsOf returns the targets in a function's directives.
func targetsOf(fn *ast.FuncDecl) (targets []string) {
	if fn.Doc == nil {
		return nil
	}
	for _, comment := range fn.Doc.List {
		if names, ok := strings.CutPrefix(comment.Text, buildDirective); ok {
			targets = append(targets, strings.Fields(names)...)
		}
	}
	return targets
}

// targets returns what some tests of the package need.
func (p testPackage) targets(tests ...string) []string {
	out := slices.Clone(p.needs["TestMain"])
	for _, name := range tests {
		out = append(out, p.needs[name]...)
	}
	return out
}

// builder makes each target once.
type builder struct {
	root  string
	built []string
}

func (b *builder) build(ctx context.Context, targets []string) error {
	targets = slices.DeleteFunc(targets, func(name string) bool { return slices.Contains(b.built, name) })
	if len(targets) == 0 {
		return nil
	}
	cmd := command(ctx, "make", append([]string{"--silent"}, targets...)...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = b.root, os.Stdout, os.Stderr
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("make %s: %w", strings.Join(targets, " "), err)
	}
	b.built = append(b.built, targets...)
	return nil
}
