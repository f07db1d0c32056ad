package spec

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"clusterctl/provision/remedy"
)

// ResolveLoginPaths decides which file each relative SSH keyPath and knownHostsPath means. Such paths are relative to
// the spec file. Earlier releases used the working directory, so that location is still accepted, with a warning.
func (c *Cluster) ResolveLoginPaths() (warnings []string) {
	useWorkingDirectory := func(path *string) {
		warnings = append(warnings, fmt.Sprintf("reading %s relative to the working directory is deprecated; %s", *path,
			remedy.Textf("write the path relative to the spec file %s", c.Path)))
		*path = absolutePath(*path)
	}
	for _, path := range c.sshPaths() {
		if fileExists(*path) && !fileExists(c.Beside(*path)) {
			useWorkingDirectory(path)
		}
	}
	// Cloud providers never looked next to the spec. If both files exist, the machines trust the working directory's key.
	if cloud := c.Spec.Provider.Cloud(); cloud != nil {
		switch beside := absolutePath(c.Beside(cloud.KeyPath)); {
		case beside == absolutePath(cloud.KeyPath):
		case fileExists(cloud.KeyPath):
			useWorkingDirectory(&cloud.KeyPath)
		default:
			cloud.KeyPath = beside
		}
	}
	slices.Sort(warnings)
	return slices.Compact(warnings)
}

// sshPaths returns the file paths in the settings of the SSH provider and its hosts.
func (c *Cluster) sshPaths() (paths []*string) {
	add := func(s *SSHSettings) {
		paths = append(paths, &s.KeyPath, &s.KnownHostsPath)
		if s.Bastion != nil {
			paths = append(paths, &s.Bastion.KeyPath)
		}
	}
	if p := c.Spec.Provider.SSH; p != nil {
		add(&p.SSHSettings)
	}
	for h := range c.hosts() {
		add(&h.SSHSettings)
	}
	return paths
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func absolutePath(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}
