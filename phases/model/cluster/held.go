package cluster

import (
	"cmp"
	"maps"
	"slices"

	"clusterctl/components"
	"clusterctl/components/kubernetes"
	"clusterctl/components/release"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// HeldBundle is the bundle of a version that a pool stays on.
type HeldBundle struct {
	Release  release.Release
	Programs components.Programs
}

// FollowsPool reports whether a component has the version of its host's pool. The runtime, the pod network and the images
// come from the cluster's bundle on all nodes.
func FollowsPool(component string) bool {
	return slices.Contains([]string{kubernetes.Kubelet{}.Name(), kubernetes.Proxy{}.Name(), kubernetes.Kubectl{}.Name()}, component)
}

// HeldPools returns the version of each pool that stays older than the other nodes.
func (w Desired) HeldPools() map[string]string {
	return w.Spec.HeldPools(w.Release.Of("kubelet").Kubernetes)
}

// HeldHosts returns the version of each host in such a pool.
func (w Desired) HeldHosts() map[string]string {
	pools, out := w.HeldPools(), map[string]string{}
	for _, h := range w.Inventory.Workers() {
		if version := pools[h.Pool]; version != "" {
			out[h.Name] = version
		}
	}
	return out
}

// KubeletVersion returns the Kubernetes version that a node's components must have.
func (w Desired) KubeletVersion(h inventory.Host) string {
	return cmp.Or(w.HeldPools()[h.Pool], w.Release.Of("kubelet").Kubernetes)
}

// inPoolVersion returns a node with the release and the binaries of its pool. Until a survey has loaded the pool's bundle,
// the binaries have no content.
func (c *Model) inPoolVersion(n components.Node) (components.Node, error) {
	version := c.HeldPools()[n.Host.Pool]
	if version == "" {
		return n, nil
	}
	if held, loaded := c.Held[version]; loaded {
		n.Release, n.Binaries = held.Release, held.Programs.For(n.Facts.Arch)
		return n, nil
	}
	r, err := release.Nearest(version)
	n.Release, n.Binaries = r, Unbuilt(r)
	return n, err
}

// withoutHeld omits the hosts whose version says nothing about that of the cluster.
func (w Desired) withoutHeld(running Versions) Versions {
	held, out := w.HeldHosts(), maps.Clone(running)
	maps.DeleteFunc(out, func(host string, _ map[string]string) bool { return held[host] != "" })
	return out
}

// RunningPools returns the spec's pools with the versions that an earlier run has applied to them. served is the version of
// the control plane. A pool keeps the spec's version if its kubelets differ, or are still to follow the control plane.
func (c *Model) RunningPools(served string) []spec.WorkerPool {
	running := map[string][]string{}
	for _, h := range c.Inventory.Workers() {
		if version := c.Running[h.Name]["kubelet"]; version != "" && !slices.Contains(running[h.Pool], version) {
			running[h.Pool] = append(running[h.Pool], version)
		}
	}
	pools := slices.Clone(c.Spec.Spec.Workers)
	for i, p := range pools {
		versions := running[p.Name]
		if len(versions) == 1 && versions[0] != served && slices.ContainsFunc(c.Applied, func(b state.BundleRecord) bool { return b.Kubernetes == versions[0] }) {
			pools[i].KubernetesVersion = versions[0]
		}
	}
	return pools
}
