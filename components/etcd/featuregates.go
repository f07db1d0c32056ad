package etcd

import (
	"strings"

	"clusterctl/components/release"
)

// FeatureGates returns the value of etcd's --feature-gates flag, or "". The members compare their hashes at
// startup and after each compaction, unless args set these gates.
func FeatureGates(args map[string]string, format release.Format) string {
	gates := args["feature-gates"]
	// etcd 3.6 refuses a gate together with the flag that it replaces.
	for _, gate := range [][2]string{{"InitialCorruptCheck", "experimental-initial-corrupt-check"}, {"CompactHashCheck", "experimental-compact-hash-check-enabled"}} {
		name := gate[0]
		if _, hasFlag := args[gate[1]]; !hasFlag && !format.Lacks(release.CorruptionChecks) && !strings.Contains(gates, name) {
			gates = strings.TrimPrefix(gates+","+name+"=true", ",")
		}
	}
	return gates
}
