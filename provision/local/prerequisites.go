package local

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"clusterctl/provision/remedy"
)

// CheckPrerequisites reports what would keep this machine from creating hosts, before time is spent on building a bundle.
func (p *Provider) CheckPrerequisites() error {
	var problems []error
	if os.Geteuid() != 0 {
		problems = append(problems, errNotRoot)
	}
	if _, err := exec.LookPath("debootstrap"); err != nil && !isDir(filepath.Join(p.opts.CacheDir, "base")) {
		problems = append(problems, remedy.With(fmt.Errorf("cannot find debootstrap: %w", err), remedy.Do("install it").Run("apt-get", "install", "debootstrap")))
	}
	return errors.Join(problems...)
}
