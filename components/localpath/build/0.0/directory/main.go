// Command volume-directory makes or removes the directory of one volume, in a pod on the host where it is. The local
// path provisioner starts it as its setup and its teardown command: -p PATH -s BYTES -m MODE -a create|delete
// (local-path-provisioner, provisioner.go: createHelperPod).
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/moby/sys/mountinfo"
)

// version is stamped by the linker.
var version = "unstamped"

func main() {
	path := flag.String("p", "", "path of the directory")
	_ = flag.String("s", "", "requested size in bytes (not enforced)")
	_ = flag.String("m", "", "volume mode (ignored)")
	action := flag.String("a", "", "create or delete")
	show := flag.Bool("version", false, "print the version")
	flag.Parse()
	if *show {
		fmt.Println("volume-directory", version)
		return
	}
	if err := run(*action, *path); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// run is done again after an answer that was lost: what is there stays, what is gone is gone.
func run(action, path string) error {
	if !filepath.IsAbs(path) || filepath.Dir(path) == "/" {
		return fmt.Errorf("invalid volume path %q: must be absolute and at least two levels deep, such as /data/volume", path)
	}
	switch action {
	case "create":
		syscall.Umask(0) // any user's pod may write there
		if err := os.Mkdir(path, 0o777); err != nil && !errors.Is(err, os.ErrExist) {
			return err
		}
		return nil
	case "delete":
		return remove(path)
	}
	return fmt.Errorf("%q is not a valid action: must be create or delete", action)
}

// remove deletes a volume, unless something is mounted in it: that data is not the volume's.
func remove(path string) error {
	parent, err := filepath.EvalSymlinks(filepath.Dir(path))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	mounts, err := mountinfo.GetMounts(mountinfo.PrefixFilter(filepath.Join(parent, filepath.Base(path))))
	if err != nil {
		return err
	}
	if len(mounts) > 0 {
		return fmt.Errorf("cannot delete %s: a file system is mounted at %s", path, mounts[0].Mountpoint)
	}
	return os.RemoveAll(path)
}
