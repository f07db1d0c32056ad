package main

import (
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"strings"
)

// git runs a command in the working directory and returns its output.
func git(args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("git", args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", args[0], err, strings.TrimSpace(stderr.String()))
	}
	return strings.TrimSpace(string(out)), nil
}

// checkOut creates a temporary worktree of a commit, so that edits during a run do not reach the tests.
func checkOut(commit string) (dir string, remove func(), err error) {
	if dir, err = os.MkdirTemp("", "clusterctl-soak-"); err != nil {
		return "", nil, err
	}
	_, err = git("worktree", "add", "--detach", dir, commit)
	// Some tests run the CLI as another user.
	return dir, func() { _, _ = git("worktree", "remove", "--force", dir) }, errors.Join(err, os.Chmod(dir, 0o755))
}

// sameSource reports whether two commits have the same files.
func sameSource(a, b string) bool {
	_, err := git("diff", "--quiet", a, b, "--")
	return err == nil
}

// age describes how far the working directory is from a commit. Commits that only record results do not count.
func age(commit string) string {
	if edits, err := git("status", "--porcelain"); err == nil && sameSource(commit, "HEAD") {
		if edits == "" {
			return "on this source"
		}
		return "before the uncommitted changes"
	}
	_, unrelated := git("merge-base", "--is-ancestor", commit, "HEAD")
	switch count, err := git("rev-list", "--count", commit+"..HEAD", "--", "."); {
	case unrelated != nil || err != nil:
		return "on another source"
	case count == "1":
		return "1 commit ago"
	default:
		return count + " commits ago"
	}
}

// seedsOf returns two seeds that change with the commit.
func seedsOf(commit string) string {
	first := 1 + crc32.ChecksumIEEE([]byte(commit))%1_000_000
	return fmt.Sprintf("%d-%d", first, first+1)
}
