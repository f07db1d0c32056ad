package etcd

import (
	"slices"

	"clusterctl/components"
	"clusterctl/components/offsite"
)

// DecidesBackups reports whether a file or a unit decides when backups are taken, where they go, or how many are kept.
func DecidesBackups(name string) bool {
	const timer = backupUnit + ".timer"
	return slices.Contains([]string{timer, components.UnitDir + "/" + timer, backupScript, offsite.ConfigPath}, name)
}
