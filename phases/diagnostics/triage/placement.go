package triage

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/sets"

	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
)

// colocated warns about replicated workloads whose pods all run on one node of a cluster with several nodes.
func (o Objects) colocated() []finding.Finding {
	var names []string
	for _, w := range o.Workloads {
		if len(o.Nodes) < 2 || w.Wanted < 2 || w.Kind != "deployment" && w.Kind != "statefulset" {
			continue
		}
		nodes := sets.New[string]()
		for _, p := range o.podsOf(w) {
			nodes.Insert(p.Spec.NodeName)
		}
		if nodes.Delete("").Len() == 1 {
			names = append(names, fmt.Sprintf("%s/%s (%s)", w.Namespace, w.Name, sets.List(nodes)[0]))
		}
	}
	return warning("replicas", names, remedy.Do("spread the pods over several nodes with topology spread constraints, and restart the workload"),
		"workload", "with all replicas on one node")
}
