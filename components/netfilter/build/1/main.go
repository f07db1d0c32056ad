// Command clusterctl-netfilter runs nft, iptables and ipset on hosts that lack them.
//
// The bundle builder appends a zip archive to this binary. It holds a distribution's build of the tools (bin/), their
// shared libraries and dynamic loader (lib/), and the iptables extensions (plugins/). The first call unpacks the archive
// next to the binary. The name by which the binary is called selects the tool.
package main

import (
	"archive/zip"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

const self = "clusterctl-netfilter"

// version is set by the linker.
var version = "unknown"

func main() {
	if err := run(filepath.Base(os.Args[0]), os.Args[1:]); err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", self, err)
		os.Exit(127) // iptables uses the low codes for answers such as "no such rule"
	}
}

func run(name string, args []string) error {
	if name == self {
		if len(args) == 0 {
			return errors.New("usage: " + self + " --version | TOOL [ARGUMENT...]")
		}
		name, args = args[0], args[1:]
	}
	if name == "--version" {
		fmt.Println(self, version)
		return nil
	}
	binary, err := os.Executable()
	if err != nil {
		return err
	}
	dir, err := unpack(binary)
	if err != nil {
		return fmt.Errorf("unpack %s: %w", binary, err)
	}
	tool := name
	if strings.HasPrefix(name, "iptables") || strings.HasPrefix(name, "ip6tables") {
		tool, args = "xtables-nft-multi", append([]string{name}, args...)
	}
	if err := os.Setenv("XTABLES_LIBDIR", dir+"/plugins"); err != nil {
		return err
	}
	loader := dir + "/lib/ld.so"
	argv := append([]string{loader, "--inhibit-cache", "--library-path", dir + "/lib", dir + "/bin/" + tool}, args...)
	return fmt.Errorf("run %s: %w", name, syscall.Exec(loader, argv, os.Environ()))
}

// unpack returns the directory with the archive's files. The directory is named by the archive's comment, which is a
// digest of its content, and appears only when all files are on disk. Concurrent calls are safe.
func unpack(binary string) (string, error) {
	archive, err := zip.OpenReader(binary)
	if err != nil {
		return "", err
	}
	defer func() { _ = archive.Close() }()
	dir := filepath.Join(filepath.Dir(binary), archive.Comment)
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	staging, err := os.MkdirTemp(filepath.Dir(binary), ".unpack-")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(staging) }()
	if err := os.CopyFS(staging, archive); err != nil {
		return "", err
	}
	if err := filepath.WalkDir(staging, flush); err != nil {
		return "", err
	}
	if err := os.Rename(staging, dir); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	return dir, nil
}

// flush writes a file or directory to disk.
func flush(path string, _ fs.DirEntry, err error) error {
	if err != nil {
		return err
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
