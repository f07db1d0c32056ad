package etcd

import (
	"strings"

	"clusterctl/components/release"
)

// FeatureGates returns the value of etcd's --feature-gates flag, or "". From Format7, the members compare their hashes at
// startup and after each compaction, unless args set these gates.
func FeatureGates(args map[string]string, format release.Format) string {
	gates := args["feature-gates"]
	for _, name := range []string{"InitialCorruptCheck", "CompactHashCheck"} {
		if format.CreatedSince(release.Format7) && !strings.Contains(gates, name) {
			gates = strings.TrimPrefix(gates+","+name+"=true", ",")
		}
	}
	return gates
}
