package kubernetes

import (
	"slices"

	"clusterctl/components"
	"clusterctl/components/release"
)

// reservations returns the kubelet's systemReserved and kubeReserved. etcd and the control plane are systemd units, which
// the scheduler does not count. The values leave room for the add-ons on the smallest hosts that preflight accepts.
func reservations(n components.Node) (system, kube map[string]string) {
	if n.Format.Lacks(release.Reservations) || customReservations(n) || n.Spec.KubeletLayers(n.Host.Pool).Sets("reservedMemory") {
		return nil, nil
	}
	system = map[string]string{"cpu": "50m", "memory": "128Mi"}
	if n.IsControlPlane() {
		return system, map[string]string{"cpu": "300m", "memory": "1Gi"}
	}
	return system, map[string]string{"cpu": "50m", "memory": "192Mi"}
}

// customReservations reports whether kubeletArgs sets any reservation. The defaults do not apply then, because the static
// memory manager requires the reservations to add up exactly.
func customReservations(n components.Node) bool {
	return slices.ContainsFunc([]string{"kube-reserved", "system-reserved", "reserved-cpus", "reserved-memory"}, func(flag string) bool {
		_, set := n.Spec.Spec.Kubernetes.KubeletArgs[flag]
		return set
	})
}

// Reserves reports whether a node's kubelet keeps any CPU or memory from pods.
func Reserves(n components.Node) bool {
	return !n.Format.Lacks(release.Reservations) || customReservations(n) ||
		slices.ContainsFunc([]string{"kubeReserved", "systemReserved", "reservedSystemCPUs"}, n.Spec.KubeletLayers(n.Host.Pool).Sets)
}
