package check

import (
	"maps"
	"runtime"
	"slices"

	"clusterctl/components/kubernetes"
	"clusterctl/phases/checks/arguments"
)

// heldVectors returns the arguments of the node components in each pool that stays on an older version. It omits a pool
// whose bundle cannot run on this machine.
func heldVectors(in Input) (out []arguments.Vector) {
	c, held := in.Cluster, in.Cluster.HeldPools()
	n, k := c.Node(c.Inventory.ControlPlanes()[0]), c.Spec.Spec.Kubernetes
	for _, pool := range slices.Sorted(maps.Keys(held)) {
		for _, b := range in.Bundles {
			program, found := b.Artifact("kubernetes")
			if !found || b.Kubernetes != held[pool] || b.OS != runtime.GOOS || b.Arch != runtime.GOARCH || b.Remote() {
				continue
			}
			out = append(out, nodeVectors(k, kubernetes.KubeletArgs(n), configuredGates(c, pool), b.Path(program), b.Kubernetes)...)
		}
	}
	return out
}
