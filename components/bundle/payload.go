package bundle

import (
	"archive/zip"
	"bytes"
	"context"
	"crypto/sha256"
	"debug/elf"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"clusterctl/components/release"
	"clusterctl/provision/remedy"
)

// libraryLayouts are Debian's library directory and dynamic loader, by architecture.
var libraryLayouts = map[string]struct{ dir, loader string }{
	"amd64": {"/usr/lib/x86_64-linux-gnu", "ld-linux-x86-64.so.2"},
	"arm64": {"/usr/lib/aarch64-linux-gnu", "ld-linux-aarch64.so.1"},
}

// canPackage reports whether this machine can supply a component's payloads. That requires the Debian family.
func canPackage(c release.Component) bool {
	if !slices.ContainsFunc(c.Artifacts, func(a release.Artifact) bool { return a.Payload != nil }) {
		return true
	}
	_, err := os.Stat("/etc/debian_version")
	return err == nil
}

// payload is the content of a release.Payload on this machine.
type payload struct {
	archive  []byte // zip; equal files give equal bytes
	packages []library
}

// readPayload collects the files of p, the libraries that they need and the packages' copyright notices.
func readPayload(ctx context.Context, p release.Payload) (payload, error) {
	files, err := payloadFiles(p, "", runtime.GOARCH)
	if err != nil {
		return payload{}, remedy.With(fmt.Errorf("cannot copy nft, iptables and ipset from this machine into the bundle: %w", err),
			remedy.Do("install their packages").Run("apt-get", "install").Args(p.Packages...))
	}
	packages, err := packagesOf(ctx, slices.Sorted(maps.Values(files)))
	if err != nil {
		return payload{}, err
	}
	return newPayload("", files, packages)
}

// newPayload archives files with the copyright notices of their packages, which are installed below root.
func newPayload(root string, files map[string]string, packages []library) (payload, error) {
	for _, pkg := range packages {
		notice := root + "/usr/share/doc/" + pkg.Name + "/copyright"
		if _, err := os.Stat(notice); err == nil { // some container images omit /usr/share/doc
			files["copyright/"+pkg.Name] = notice
		}
	}
	archive, err := zipFiles(files)
	return payload{archive, packages}, err
}

// payloadFiles maps names in the archive to paths below root.
func payloadFiles(p release.Payload, root, goarch string) (map[string]string, error) {
	layout := libraryLayouts[goarch]
	layout.dir = root + layout.dir
	var binaries []string
	files := map[string]string{"lib/ld.so": filepath.Join(layout.dir, layout.loader)}
	for _, path := range p.Binaries {
		files["bin/"+filepath.Base(path)] = root + path
		binaries = append(binaries, root+path)
	}
	plugins, err := filepath.Glob(filepath.Join(layout.dir, p.Plugins))
	if err != nil {
		return nil, err
	}
	for _, path := range plugins {
		files["plugins/"+filepath.Base(path)] = path
	}
	for queue := slices.Concat(binaries, plugins); len(queue) > 0; queue = queue[1:] {
		f, err := elf.Open(queue[0])
		if err != nil {
			return nil, err
		}
		needed, err := f.ImportedLibraries()
		if err := errors.Join(err, f.Close()); err != nil {
			return nil, fmt.Errorf("cannot read %s: %w", queue[0], err)
		}
		for _, name := range needed {
			if files["lib/"+name] == "" && name != layout.loader {
				files["lib/"+name] = filepath.Join(layout.dir, name)
				queue = append(queue, files["lib/"+name])
			}
		}
	}
	return files, nil
}

// packagesOf returns the installed packages that own paths. A path that no package owns is an error.
func packagesOf(ctx context.Context, paths []string) ([]library, error) {
	var candidates []string
	for _, path := range paths { // dpkg knows a file of a merged /usr by only one of its two paths
		candidates = append(candidates, path, strings.TrimPrefix(path, "/usr"))
	}
	found, err := exec.CommandContext(ctx, "dpkg-query", append([]string{"--search"}, candidates...)...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && (!ok || exit.ExitCode() != 1) { // 1: some path is unknown
		return nil, fmt.Errorf("dpkg-query cannot determine which packages provide nft, iptables, ipset and their libraries: %w", err)
	}
	owners := map[string]string{}
	for line := range strings.Lines(string(found)) {
		if name, path, ok := strings.Cut(strings.TrimSpace(line), ": "); ok && !strings.Contains(name, " ") { // not a diversion
			owners[strings.TrimPrefix(path, "/usr")] = name
		}
	}
	for _, path := range paths {
		if owners[strings.TrimPrefix(path, "/usr")] == "" {
			return nil, fmt.Errorf("%s does not belong to any installed Debian package, so it cannot be listed in the bundle's SBOM", path)
		}
	}
	args := append([]string{"--show", "--showformat=${Package} ${Version}\n"}, slices.Compact(slices.Sorted(maps.Values(owners)))...)
	shown, err := exec.CommandContext(ctx, "dpkg-query", args...).Output()
	if err != nil {
		return nil, fmt.Errorf("dpkg-query --show: %w", err)
	}
	var out []library
	for line := range strings.Lines(string(shown)) {
		name, version, _ := strings.Cut(strings.TrimSpace(line), " ")
		out = append(out, library{Name: name, Version: version})
	}
	return out, nil
}

// zipFiles returns an uncompressed archive whose comment is a digest of its content.
func zipFiles(files map[string]string) ([]byte, error) {
	var out bytes.Buffer
	archive, sum := zip.NewWriter(&out), sha256.New()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		content, err := os.ReadFile(files[name])
		if err != nil {
			return nil, err
		}
		header := &zip.FileHeader{Name: name}
		header.SetMode(0o755)
		w, err := archive.CreateHeader(header)
		if err != nil {
			return nil, err
		}
		if _, err := w.Write(content); err != nil {
			return nil, err
		}
		_, _ = fmt.Fprintln(sum, name, sha256Hex(content))
	}
	err := errors.Join(archive.SetComment(fmt.Sprintf("%.8x", sum.Sum(nil))), archive.Close())
	return out.Bytes(), err
}

// appendPayload appends an artifact's payload, if it has one, to its compiled binary.
func (t toolchain) appendPayload(ctx context.Context, a release.Artifact, binary string) error {
	if a.Payload == nil {
		return nil
	}
	p, err := t.payload(ctx, *a.Payload)
	if err != nil {
		return err
	}
	// A child that is forked now would inherit the descriptor, and running the binary would fail with ETXTBSY.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	f, err := os.OpenFile(binary, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(p.archive)
	return errors.Join(err, f.Close())
}
