package bundle

import (
	"archive/zip"
	"context"
	"encoding/pem"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"

	roots "golang.org/x/crypto/x509roots/fallback/bundle"

	"clusterctl/components/release"
)

// hasBaseFiles reports whether an artifact gets CA certificates and time zones. Like upstream's, the pause image has neither.
func hasBaseFiles(a release.Artifact) bool { return a.Kind == release.Image && a.Name != "pause-image" }

// publicRoots returns Mozilla's root CAs as PEM. They come from a pinned module, so a build machine's private CAs never
// reach an image. Roots with a distrust date are omitted, because PEM cannot express one.
func publicRoots() []byte {
	var out []byte
	for root := range roots.Roots() {
		if root.Constraint == nil {
			out = append(out, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return out
}

// baseFiles returns the CA certificates and the toolchain's time zone database for an image.
func (t toolchain) baseFiles(ctx context.Context, a release.Artifact) ([]tarFile, error) {
	if !hasBaseFiles(a) {
		return nil, nil
	}
	goroot, err := t.run(ctx, "/", "env", "GOROOT")
	if err != nil {
		return nil, err
	}
	zones := os.DirFS("/usr/share/zoneinfo") // some distributions remove the toolchain's copy
	if archive, err := zip.OpenReader(filepath.Join(strings.TrimSpace(string(goroot)), "lib", "time", "zoneinfo.zip")); err == nil {
		defer func() { _ = archive.Close() }()
		zones = archive
	}
	files := []tarFile{
		{name: "etc/ssl/", mode: 0o755}, {name: "etc/ssl/certs/", mode: 0o755},
		{name: "etc/ssl/certs/ca-certificates.crt", mode: 0o644, data: publicRoots()},
		{name: "usr/", mode: 0o755}, {name: "usr/share/", mode: 0o755},
	}
	err = fs.WalkDir(zones, ".", func(name string, entry fs.DirEntry, err error) error {
		target := path.Join("usr/share/zoneinfo", name)
		switch {
		case err != nil:
		case entry.IsDir():
			files = append(files, tarFile{name: target + "/", mode: 0o755})
		case entry.Type().IsRegular():
			var data []byte
			data, err = fs.ReadFile(zones, name)
			files = append(files, tarFile{name: target, mode: 0o644, data: data})
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("cannot read this machine's time zone database (Debian package tzdata): %w", err)
	}
	return files, nil
}
