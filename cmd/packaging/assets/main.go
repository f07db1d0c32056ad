// Command assets writes the man pages, shell completions and licence notices for the binary PREFIX/bin/clusterctl into
// PREFIX/share. The binary may be for another platform.
package main

import (
	"context"
	"debug/buildinfo"
	"errors"
	"log"
	"os"
	"path/filepath"
	"regexp"

	"github.com/spf13/cobra"
	"github.com/spf13/cobra/doc"

	"clusterctl/cmd/internal/cli"
	"clusterctl/components/bundle/notices"
	"clusterctl/components/release"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: assets PREFIX")
	}
	if err := write(context.Background(), os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func write(ctx context.Context, prefix string) error {
	info, err := buildinfo.ReadFile(filepath.Join(prefix, "bin", "clusterctl"))
	if err != nil {
		return err
	}
	all, err := notices.OfBinary(ctx, os.Getenv("GOTOOLCHAIN"), info)
	if err != nil {
		return err
	}
	root := cli.Commands()
	root.DisableAutoGenTag = true
	fenceTables(root)
	for name, generate := range map[string]func(path string) error{
		"bash-completion/completions/clusterctl":    func(path string) error { return root.GenBashCompletionFileV2(path, true) },
		"zsh/site-functions/_clusterctl":            root.GenZshCompletionFile,
		"fish/vendor_completions.d/clusterctl.fish": func(path string) error { return root.GenFishCompletionFile(path, true) },
		"doc/clusterctl/THIRD-PARTY-NOTICES": func(path string) error {
			return os.WriteFile(path, []byte(notices.Render(append(all, embedded...))), 0o644)
		},
		"man/man1/clusterctl.1": func(path string) error {
			return doc.GenManTree(root, &doc.GenManHeader{Section: "1", Source: "clusterctl " + release.ToolVersion()}, filepath.Dir(path))
		},
	} {
		path := filepath.Join(prefix, "share", name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o755), generate(path))
	}
	return err
}

var indentedLines = regexp.MustCompile(`(\n  .*)+`)

// fenceTables keeps the indented lines of descriptions from being refilled. Man pages are generated from them as Markdown.
func fenceTables(cmd *cobra.Command) {
	cmd.Long = indentedLines.ReplaceAllString(cmd.Long, "\n\n```${0}\n```\n")
	for _, sub := range cmd.Commands() {
		fenceTables(sub)
	}
}

// embedded is third-party data in the binary that no module's licence file covers.
var embedded = []notices.Notice{notices.MozillaRoots, {
	Name: "sigs.k8s.io/gateway-api", Version: "(CustomResourceDefinitions)",
	Text: "Copyright The Kubernetes Authors. Licensed under the Apache License, Version 2.0, which is reproduced above.\n",
}}
