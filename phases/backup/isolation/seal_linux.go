package isolation

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

const binDir = "/bin/"

// sealNetwork verifies that no interface leads out of the network namespace, and enables loopback. Tunnel modules add an
// inactive interface to every namespace.
func sealNetwork() error {
	links, err := net.Interfaces()
	if err != nil {
		return err
	}
	for _, link := range links {
		if link.Flags&net.FlagUp != 0 {
			return fmt.Errorf("the network namespace is not new: interface %s is up", link.Name)
		}
	}
	if err := netlink.LinkSetUp(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Name: "lo"}}); err != nil {
		return fmt.Errorf("cannot enable the loopback interface: %w", err)
	}
	return nil
}

func (s setup) root() string { return filepath.Join(s.Scratch, rootName) }

// inRoot returns the supervisor's path for a path in the sandbox.
func (s setup) inRoot(path string) string { return filepath.Join(s.root(), filepath.Join("/", path)) }

// mountRoot builds the root directory. It hides this machine's Unix sockets, which a network namespace does not.
func (s setup) mountRoot() error {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_SLAVE, ""); err != nil {
		return fmt.Errorf("cannot stop mount propagation: %w", err)
	}
	if err := unix.Mount("tmpfs", s.root(), "tmpfs", unix.MS_NOSUID, "mode=0700"); err != nil {
		return fmt.Errorf("cannot mount a tmpfs: %w", err)
	}
	errs := []error{os.Mkdir(s.inRoot("/tmp"), 0o700)}
	for path, content := range s.Files { // before the bind mounts, so that nothing is written through one
		errs = append(errs, s.write(path, content))
	}
	for name, binary := range s.Binaries {
		errs = append(errs, s.write(binDir+name, nil), s.bind(binary, binDir+name))
	}
	for path, source := range map[string]string{"/proc": "/proc", s.DataDir: filepath.Join(s.Scratch, dataName)} {
		errs = append(errs, os.MkdirAll(s.inRoot(path), 0o700), s.bind(source, path))
	}
	return errors.Join(errs...)
}

func (s setup) write(path string, content []byte) error {
	if err := os.MkdirAll(filepath.Dir(s.inRoot(path)), 0o700); err != nil {
		return err
	}
	return os.WriteFile(s.inRoot(path), content, 0o600)
}

func (s setup) bind(source, path string) error {
	if err := unix.Mount(source, s.inRoot(path), "", unix.MS_BIND|unix.MS_REC, ""); err != nil {
		return fmt.Errorf("cannot mount %s: %w", source, err)
	}
	return nil
}
