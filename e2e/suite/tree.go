package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// sourceTree returns a checksum of the working directory, including uncommitted changes. It omits Markdown and ignored files.
func sourceTree() (string, error) {
	out, err := exec.Command("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", "--", ":!*.md").Output()
	if err != nil {
		return "", fmt.Errorf("cannot list the source files with git: %w", err)
	}
	var list []byte
	for _, name := range slices.Sorted(strings.SplitSeq(string(out), "\x00")) {
		entry, err := describeFile(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return "", err
		}
		list = fmt.Appendf(list, "%q %s\n", name, entry)
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(list)), nil
}

func describeFile(name string) (string, error) {
	info, err := os.Lstat(name)
	if err != nil || info.IsDir() { // Git lists a nested repository as a directory.
		return "", err
	}
	if info.Mode().Type() == fs.ModeSymlink {
		return os.Readlink(name)
	}
	content, err := os.ReadFile(name)
	return fmt.Sprintf("%o %x", info.Mode()&0o100, sha256.Sum256(content)), err
}

// seedsOf returns two seeds. They change with the source, and are the same for all shards and resumed runs.
func seedsOf(tree string) string {
	first := 1 + crc32.ChecksumIEEE([]byte(tree))%1_000_000
	return fmt.Sprintf("%d-%d", first, first+1)
}
