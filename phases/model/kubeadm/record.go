package kubeadm

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"clusterctl/components"
	"clusterctl/components/kubernetes"
	"clusterctl/components/resource"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/inventory"
	"clusterctl/provision/spec"
)

// Plannable reports whether the spec is valid, and all hosts and keys were read.
func (r Result) Plannable() bool {
	return r.spec != nil && r.hasKeys && r.read.APIError == nil && !slices.ContainsFunc(r.read.Machines, func(m *Machine) bool { return m.Err != nil })
}

// ImportFor returns the keys and the record with which the adoption of a spec starts.
func (r Result) ImportFor(c *spec.Cluster, inv inventory.Inventory) *cluster.Import {
	out := r.Import
	out.Record.Stage, out.Record.Settings, out.Record.Hosts = state.Converting, cluster.AdoptionSettings(c), r.Hosts(c, inv)
	return &out
}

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
		r.read.recordNeeds(m, &record)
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
// now, in the form of state.AdoptedHost.Managed. One of those that differs from want was changed by someone else, and stays.
func RestoreNode(n *corev1.Node, owned []string, want resource.Node, record state.Adoption) {
	before, recorded := record.Hosts[n.Name]
	if !recorded { // An earlier release opened the adoption.
		delete(n.Labels, "clusterctl/pool")
		if !slices.Contains(record.WorkerRole, n.Name) {
			delete(n.Labels, WorkerRole)
		}
		return
	}
	live, applied := nodeSettings(n.Labels, n.Spec.Taints), nodeSettings(want.Labels, want.Taints)
	managed := slices.DeleteFunc(slices.Concat(owned, before.Managed), func(key string) bool {
		have, wanted := live["node label "+key]+live["node taint "+key], applied["node label "+key]+applied["node taint "+key]
		return slices.Contains(owned, key) && (have == "" || wanted != "" && have != wanted)
	})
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
