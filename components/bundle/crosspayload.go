package bundle

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"

	"clusterctl/components/release"
	"clusterctl/provision/file"
	"clusterctl/provision/remedy"
)

// unpackScript downloads the packages that its arguments name and unpacks them into ./root, which has a merged /usr.
const unpackScript = `set -eo pipefail
apt-get download -qq "$@"
for dir in lib sbin; do mkdir -p root/usr/$dir; ln -s usr/$dir root/$dir; done
for deb in *.deb; do dpkg-deb --fsys-tarfile "$deb" | tar -x --keep-directory-symlink -C root; done`

// payload returns the content of p for the target architecture. Two architectures of a tool cannot be installed together,
// so a cross build downloads the counterparts of this machine's packages.
func (t toolchain) payload(ctx context.Context, p release.Payload) (_ payload, err error) {
	native, err := readPayload(ctx, p)
	if err != nil || t.goarch == runtime.GOARCH {
		return native, err
	}
	dir, err := os.MkdirTemp("", "clusterctl-payload-")
	if err != nil {
		return payload{}, err
	}
	defer func() { err = errors.Join(err, file.RemoveTree(dir)) }()
	cmd := exec.CommandContext(ctx, "bash", "-c", unpackScript, "unpack")
	cmd.Dir = dir
	for _, pkg := range native.packages {
		cmd.Args = append(cmd.Args, pkg.Name+":"+t.goarch)
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		return payload{}, remedy.With(fmt.Errorf("cannot download the %s netfilter packages for the bundle: %w: %s", t.goarch, err, lastLines(string(out), 1)),
			remedy.Do("enable the architecture").RunScript("dpkg --add-architecture %s && apt-get update", t.goarch))
	}
	packages, err := packagesIn(ctx, dir)
	if err != nil {
		return payload{}, err
	}
	root := filepath.Join(dir, "root")
	files, err := payloadFiles(p, root, t.goarch)
	if err != nil {
		return payload{}, fmt.Errorf("cannot read the files of the downloaded %s netfilter packages: %w", t.goarch, err)
	}
	return newPayload(root, files, packages)
}

// packagesIn returns the names and versions of the .deb files in dir.
func packagesIn(ctx context.Context, dir string) ([]library, error) {
	debs, err := filepath.Glob(filepath.Join(dir, "*.deb"))
	if err != nil {
		return nil, err
	}
	out := make([]library, len(debs))
	for i, deb := range debs {
		shown, err := exec.CommandContext(ctx, "dpkg-deb", "--show", "--showformat=${Package} ${Version}", deb).Output()
		if err == nil {
			_, err = fmt.Sscan(string(shown), &out[i].Name, &out[i].Version)
		}
		if err != nil {
			return nil, fmt.Errorf("cannot read %s: %w", filepath.Base(deb), err)
		}
	}
	return out, nil
}
