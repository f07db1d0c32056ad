package cli

import (
	"os"
	"runtime/debug"

	"clusterctl/provision/spec"
)

// limitHeapGrowth trades time for memory in a large cluster, unless the user tunes the garbage collector. By default,
// the heap grows to twice its live size.
func limitHeapGrowth(c *spec.Cluster) {
	const largeCluster, percent = 200, 40
	if len(c.HostNames()) > largeCluster && os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" {
		debug.SetGCPercent(percent)
	}
}
