package local

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"clusterctl/provision/file"
	"clusterctl/provision/inventory"
	"clusterctl/provision/remedy"
)

// disk is a host's directory: its overlay's upper layer, its disks, its OCI bundle.
type disk struct{ dir string }

func (d disk) path(name string) string { return filepath.Join(d.dir, name) }
func (d disk) rootfs() string          { return d.path("rootfs") }

// prepare makes the directories and notes the address and the layers below the disk. Both must
// stay the same as long as the disk lives: certificates and etcd's member list hold the one, and
// as to the other the kernel leaves a lower layer that changes under an upper one undefined
// (Documentation/filesystems/overlayfs.rst, "Changes to underlying filesystems"). It returns
// the layers to use, the upper first.
func (d disk) prepare(layers []string, address netip.Addr) ([]string, error) {
	names := []string{"upper", "work", "rootfs"}
	for name := range disks() {
		names = append(names, name)
	}
	for _, name := range names {
		if err := os.MkdirAll(d.path(name), 0o755); err != nil {
			return nil, fmt.Errorf("cannot create the disk %s: %w", d.dir, err)
		}
	}
	if err := writeFile(d.path("address"), []byte(address.String()), 0o600); err != nil {
		return nil, err
	}
	have, err := os.ReadFile(d.path("base"))
	if errors.Is(err, fs.ErrNotExist) {
		return layers, writeFile(d.path("base"), []byte(strings.Join(layers, "\n")), 0o600)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot load the host's file system layers: %w", err)
	}
	noted := strings.Split(string(have), "\n")
	for _, layer := range noted {
		if !isDir(layer) {
			return nil, remedy.With(fmt.Errorf("the host disk %s depends on the cache directory %s, which no longer exists", d.dir, layer),
				remedy.Do("restore that directory, or remove the cluster").Run("clusterctl", "down", "SPEC"))
		}
	}
	return noted, nil
}

// checkAddress refuses an address that is not the one the disk was made with.
func (d disk) checkAddress(h inventory.Host) error {
	have, err := os.ReadFile(d.path("address"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil // new, or interrupted before it ever ran
	}
	if err != nil {
		return fmt.Errorf("cannot read the address of host %s: %w", h.Name, err)
	}
	if string(have) != h.Address.String() {
		return remedy.With(fmt.Errorf("the address of host %s would change from %s to %s, because addresses follow the order of the pools in spec.workers", h.Name, have, h.Address),
			remedy.Do("restore the previous order, and add new pools at the end"))
	}
	return nil
}

// mount puts the overlay at rootfs. The host's directory is first made a mount of its own that is
// private: on most machines / is shared, and what is mounted inside a host would else appear on
// the machine too.
func (d disk) mount(layers []string) error {
	mounted, err := mountinfo.Mounted(d.dir)
	if err == nil && !mounted {
		err = unix.Mount(d.dir, d.dir, "", unix.MS_BIND, "")
	}
	if err == nil {
		err = unix.Mount("", d.dir, "", unix.MS_PRIVATE, "")
	}
	if err != nil {
		return fmt.Errorf("cannot bind-mount directory %s: %w", d.dir, err)
	}
	if mounted, err := d.mounted(); err != nil || mounted {
		return err
	}
	// Documentation/filesystems/overlayfs.rst, "Multiple lower layers": a colon is escaped.
	escape := strings.NewReplacer(`\`, `\\`, `:`, `\:`, `,`, `\,`)
	lower := make([]string, len(layers))
	for i, layer := range layers {
		lower[i] = escape.Replace(layer)
	}
	options := "lowerdir=" + strings.Join(lower, ":") + ",upperdir=" + d.path("upper") + ",workdir=" + d.path("work")
	if err := unix.Mount("overlay", d.rootfs(), "overlay", 0, options); err != nil {
		return fmt.Errorf("cannot mount overlayfs for disk %s: %w; %s must be on a file system that overlayfs can write to, such as ext4 or XFS", d.dir, err, dataDir)
	}
	return nil
}

// mounted says whether the overlay is there.
func (d disk) mounted() (bool, error) {
	ok, err := mountinfo.Mounted(d.rootfs())
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("cannot list the mounts of disk %s: %w", d.dir, err)
	}
	return ok, nil
}

// unmount takes away everything that is mounted at or below the disk, the newest first. A mount
// that is busy is detached: it goes when its last user does.
func (d disk) unmount() error {
	mounts, err := file.Mounts(d.dir)
	if err != nil {
		return fmt.Errorf("cannot unmount the host's files: %w", err)
	}
	slices.Reverse(mounts)
	var errs []error
	for _, m := range mounts {
		err := unix.Unmount(m, unix.UMOUNT_NOFOLLOW)
		if errors.Is(err, unix.EBUSY) {
			err = unix.Unmount(m, unix.UMOUNT_NOFOLLOW|unix.MNT_DETACH)
		}
		if err != nil && !errors.Is(err, unix.EINVAL) { // EINVAL: went with its parent
			errs = append(errs, fmt.Errorf("cannot unmount %s: %w", m, err))
		}
	}
	return errors.Join(errs...)
}

// remove deletes the disk. Nothing may be mounted on it any more. It is first moved to grave, so
// that an interruption leaves no half of a disk under the host's name.
func (d disk) remove(grave string) error {
	mounts, err := file.Mounts(d.dir)
	if err == nil && len(mounts) > 0 {
		err = fmt.Errorf("a file system is still mounted at %s", mounts[0])
	}
	if err == nil {
		err = file.RemoveTree(grave)
	}
	if err == nil {
		err = os.MkdirAll(filepath.Dir(grave), 0o700)
	}
	if err == nil {
		err = os.Rename(d.dir, grave)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = file.RemoveTree(grave)
	}
	if err != nil {
		return fmt.Errorf("cannot remove the disk %s: %w", d.dir, err)
	}
	return nil
}

// putFile writes a file inside root unless it is there with that content and mode already: to a
// temporary name first, then renamed.
func putFile(root *os.Root, name string, data []byte, mode fs.FileMode) error {
	name = strings.TrimPrefix(name, "/")
	if have, err := root.ReadFile(name); err == nil && bytes.Equal(have, data) {
		return root.Chmod(name, mode)
	}
	if err := root.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}
	tmp := name + ".clusterctl-tmp"
	if err := root.WriteFile(tmp, data, 0o600); err != nil {
		return err
	}
	if err := root.Chmod(tmp, mode); err != nil {
		return err
	}
	return root.Rename(tmp, name)
}

// putLink makes a symbolic link inside root in place of whatever has the name.
func putLink(root *os.Root, name, target string) error {
	name = strings.TrimPrefix(name, "/")
	if err := root.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}
	if err := root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return root.Symlink(target, name)
}

// putOnce writes a file inside root unless one of that name is there.
func putOnce(root *os.Root, name string, data []byte, mode fs.FileMode) error {
	_, err := root.Lstat(strings.TrimPrefix(name, "/"))
	if errors.Is(err, fs.ErrNotExist) {
		return putFile(root, name, data, mode)
	}
	return err
}

// putLines adds the lines that a file inside root does not have yet, and keeps the others.
func putLines(root *os.Root, name string, lines []string, mode fs.FileMode) error {
	have, err := root.ReadFile(strings.TrimPrefix(name, "/"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return putFile(root, name, addLines(have, lines), mode)
}

func addLines(have []byte, lines []string) []byte {
	out := bytes.Clone(have)
	if len(out) > 0 && out[len(out)-1] != '\n' {
		out = append(out, '\n')
	}
	for _, line := range lines {
		if !bytes.Contains(append([]byte("\n"), out...), []byte("\n"+line+"\n")) {
			out = append(append(out, line...), '\n')
		}
	}
	return out
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
