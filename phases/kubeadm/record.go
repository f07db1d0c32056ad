package kubeadm

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/components/kubernetes"
	"clusterctl/phases/state"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// Hosts returns what a rollback restores and what finalizing checks, for the hosts of a spec.
func (r Result) Hosts(c *spec.Cluster, inv inventory.Inventory) map[string]state.AdoptedHost {
	out := map[string]state.AdoptedHost{}
	for _, h := range inv.Hosts {
		m := r.read.machine(h.Name)
		if m == nil {
			continue
		}
		n := components.Node{Spec: c, Host: h}
		record := state.AdoptedHost{Labels: maps.Clone(m.Node.Labels), Directories: m.directories(), Runtime: m.runningRuntime().checksums()}
		for _, taint := range m.Node.Spec.Taints {
			record.Taints = append(record.Taints, inventory.Taint{Key: taint.Key, Value: taint.Value, Effect: string(taint.Effect)})
		}
		record.Managed = slices.Sorted(maps.Keys(kubernetes.NodeLabels(n)))
		for _, taint := range kubernetes.RegistrationTaints(n) {
			record.Managed = append(record.Managed, taint.Key+":"+string(taint.Effect))
		}
		out[h.Name] = record
	}
	return out
}

// directories returns the existing directories whose mode or owner clusterctl changes.
func (m *Machine) directories() (out []state.Directory) {
	for line := range strings.Lines(m.text("directories")) {
		if f := strings.Fields(line); len(f) == 3 {
			out = append(out, state.Directory{Path: f[0], Mode: f[1], Owner: f[2]})
		}
	}
	return out
}

// RestoreNode gives back the labels and taints that clusterctl has managed on a Node. owned lists those that it manages
// now, in the form of state.AdoptedHost.Managed.
func RestoreNode(n *corev1.Node, owned []string, record state.Adoption) {
	before, recorded := record.Hosts[n.Name]
	if !recorded { // An earlier release opened the adoption.
		delete(n.Labels, "clusterctl/pool")
		if !slices.Contains(record.WorkerRole, n.Name) {
			delete(n.Labels, WorkerRole)
		}
		return
	}
	managed := slices.Concat(owned, before.Managed)
	for _, key := range managed {
		if value, had := before.Labels[key]; had {
			metav1.SetMetaDataLabel(&n.ObjectMeta, key, value)
		} else {
			delete(n.Labels, key)
		}
	}
	n.Spec.Taints = slices.DeleteFunc(n.Spec.Taints, func(t corev1.Taint) bool { return slices.Contains(managed, t.Key+":"+string(t.Effect)) })
	for _, t := range before.Taints {
		if slices.Contains(managed, t.Key+":"+t.Effect) {
			n.Spec.Taints = append(n.Spec.Taints, corev1.Taint{Key: t.Key, Value: t.Value, Effect: corev1.TaintEffect(t.Effect)})
		}
	}
}
