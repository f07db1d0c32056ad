package bundle

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"clusterctl/components/release"
)

// fits returns why a blob is not the artifact, or is not for this machine; nil when hosts may get it.
func (s store) fits(a Artifact, goos, goarch string) error {
	if err := s.holds(a.SHA256, a.Size); err != nil {
		return err
	}
	path := s.blob(a.SHA256)
	if a.Kind == release.Binary {
		return checkELF(a.Name, path, goarch)
	}
	image, err := readImage(path)
	if err != nil {
		return err
	}
	if image.os != goos || image.arch != goarch {
		return &ArchError{Artifact: a.Name, Want: goos + "/" + goarch, Got: image.os + "/" + image.arch}
	}
	return nil
}

// Check returns why an artifact cannot be sent to hosts: its blob is missing, damaged, or for another machine.
// One that was found right is read again only after its file has changed, so asking again costs nothing.
func (b *Bundle) Check(a Artifact) error {
	if err := b.Fetch(a); err != nil {
		return err
	}
	mark, old, err := b.mark(a)
	if err != nil {
		return fmt.Errorf("the bundle's copy of %s is unusable: %w", a.Name, err)
	}
	path := b.store.checked(a.SHA256)
	if was, err := os.ReadFile(path); err == nil && string(was) == mark {
		return nil
	}
	if err := b.store.fits(a, b.OS, b.Arch); err != nil {
		return fmt.Errorf("the bundle's copy of %s is unusable: %w", a.Name, err)
	}
	if old { // a store that cannot be written to is read each time
		_ = os.MkdirAll(filepath.Dir(path), 0o755)
		_ = os.WriteFile(path, []byte(mark), 0o644)
	}
	return nil
}

// mark names the file that a blob is in, so that one that was changed or replaced has another mark. old reports
// whether it can be trusted: a file that changes twice within a tick of the file system's clock keeps its times.
func (b *Bundle) mark(a Artifact) (mark string, old bool, err error) {
	info, err := os.Stat(b.Path(a))
	if err != nil {
		return "", false, err
	}
	var stat unix.Stat_t
	if err := unix.Stat(b.Path(a), &stat); err != nil {
		return "", false, err
	}
	changed := time.Unix(stat.Ctim.Unix())
	mark = fmt.Sprintln(a.Kind, b.OS, b.Arch, info.Size(), stat.Ino, info.ModTime().UnixNano(), changed.UnixNano())
	return mark, time.Since(changed) > time.Second, nil
}
