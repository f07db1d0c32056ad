package provision

import "path/filepath"

// KnownHostsPath returns the file in which a provider records the host keys of the machines that it creates.
func KnownHostsPath(stateDir string) string { return filepath.Join(stateDir, "ssh", "known_hosts") }
