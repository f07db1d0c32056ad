package cli

import (
	"context"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"clusterctl/phases/storage/state"
	"clusterctl/provision/spec"
)

// mostCheckoutFiles limits the size of a run's record. With more files, only commits are compared.
const mostCheckoutFiles = 200

// specCheckout is the Git checkout of a spec.
type specCheckout struct {
	ctx  context.Context
	spec *spec.Cluster
}

func (c specCheckout) git(args ...string) (string, error) {
	return gitBeside(c.ctx, c.spec.File, args...)
}

// paths returns the files and directories that decide which hosts and objects exist.
func (c specCheckout) paths() (out []string) {
	named := append(c.spec.Bases(), c.spec.File)
	for _, m := range c.spec.Spec.Addons.Manifests {
		if m.Path != "" {
			named = append(named, c.spec.Beside(m.Path))
		}
	}
	for _, chart := range c.spec.Spec.Addons.Charts {
		for _, file := range chart.ValuesFiles {
			named = append(named, c.spec.Beside(file))
		}
		if !chart.IsRemote() {
			named = append(named, c.spec.Beside(chart.Chart))
		}
	}
	for _, path := range named {
		if absolute, err := filepath.Abs(path); err == nil {
			out = append(out, ":(literal)"+absolute)
		}
	}
	return append(out, ":(exclude,glob)**/.clusterctl/**")
}

// blobs returns the Git object IDs of the files as they are now. It returns nothing if a file is outside the repository.
func (c specCheckout) blobs() []string {
	listed, err := c.git(append([]string{"ls-files", "-z", "--cached", "--others", "--exclude-standard", "--"}, c.paths()...)...)
	files := slices.DeleteFunc(strings.Split(listed, "\x00"), func(name string) bool {
		info, err := os.Stat(filepath.Join(filepath.Dir(c.spec.File), name))
		return err != nil || !info.Mode().IsRegular()
	})
	if err != nil || len(files) == 0 || len(files) > mostCheckoutFiles {
		return nil
	}
	ids, _ := c.git(append([]string{"hash-object", "--"}, files...)...) // A failure prints no further IDs.
	if blobs := strings.Fields(ids); len(blobs) == len(files) {
		return blobs
	}
	return nil
}

// versions yields the committed and stashed contents of a text file, the newest first.
func (c specCheckout) versions(path string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		name, err := filepath.Rel(filepath.Dir(c.spec.File), path)
		if err != nil {
			return
		}
		commits, _ := c.git("log", "--all", "--full-history", "--max-count=100", "--format=%H", "--", ":(literal)"+name) // Outside Git, there are none.
		for commit := range strings.FieldsSeq(commits) {
			if text, err := c.git("cat-file", "blob", commit+":./"+filepath.ToSlash(name)); err == nil && !yield([]byte(text+"\n")) {
				return
			}
		}
	}
}

// place identifies the working directory of one person.
func (c specCheckout) place() string {
	who := holder()
	file, _ := filepath.Abs(c.spec.File) // The user and the machine remain.
	return who.User + "@" + who.Machine + ":" + file
}

// Content implements session.Checkout.
func (c specCheckout) Content(digest func(string) string) state.Content {
	var files []string
	for _, blob := range c.blobs() {
		files = append(files, digest(blob))
	}
	if len(files) == 0 {
		return state.Content{}
	}
	return state.Content{Key: digest("key"), Place: digest(c.place()), Files: strings.Join(files, " ")}
}

// Lacks implements session.Checkout. A shallow clone has no history, so it counts only if its commit is not newer.
func (c specCheckout) Lacks(applied state.Record, digest func(string) string) bool {
	origin, sameKey := applied.Origin, applied.Content.Key == digest("key")
	if sameKey && origin.Modified && applied.Content.Place == digest(c.place()) {
		return false
	}
	_, notAncestor := c.git("merge-base", "--is-ancestor", "--end-of-options", origin.Commit, "HEAD")
	if notAncestor == nil && (!origin.Modified || !sameKey) || sameKey && c.hasHad(applied, digest) {
		return false
	}
	if shallow, _ := c.git("rev-parse", "--is-shallow-repository"); shallow == "false" {
		return true
	}
	own := commitTime(c.ctx, c.spec.File)
	return own > 0 && own < origin.CommitTime || notAncestor == nil && own == origin.CommitTime
}

// hasHad reports whether each applied file is in the working tree, or in a commit that is not older than the applied
// one. Older commits do not count, because the applied content may revert a change that this checkout still has.
func (c specCheckout) hasHad(applied state.Record, digest func(string) string) bool {
	known := map[string]bool{}
	since := fmt.Sprintf("--since=@%d +0000", applied.Origin.CommitTime)
	tree, _ := c.git("ls-tree", "-r", "--full-tree", "--format=%(objectname)", "HEAD") // A failure only leaves less evidence.
	changes, _ := c.git("log", since, "--format=", "--raw", "--no-abbrev", "--no-renames", "--diff-merges=first-parent", "HEAD")
	for _, word := range slices.Concat(c.blobs(), strings.Fields(tree), strings.Fields(changes)) {
		known[digest(word)] = true
	}
	return !slices.ContainsFunc(strings.Fields(applied.Content.Files), func(file string) bool { return !known[file] })
}
