package kube

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"clusterctl/components/resource"
	"clusterctl/provision/remedy"
)

// replicasNote reports a replica count that was set outside the add-on. Scaling to zero leaves no field manager behind,
// so only that count is not kept.
func replicasNote(m resource.Manifest, live *unstructured.Unstructured) remedy.Problem {
	want, set, _ := unstructured.NestedInt64(m.Object.Object, "spec", "replicas")
	have, found, _ := unstructured.NestedInt64(live.Object, "spec", "replicas")
	switch {
	case !set || !found || have == want || m.Once:
		return remedy.Problem{}
	case scaled(live):
		return remedy.Problemf("%s keeps the replica count %d that kubectl or an autoscaler set, so the add-on's count of %d is ignored", m.Title(), have, want).
			With(remedy.Do("to use the add-on's count").Run("clusterctl", "kubectl", "SPEC", "--", "scale").Args(kubectlName(live)...).Args(fmt.Sprintf("--replicas=%d", want)))
	case have == 0:
		return remedy.Problemf("%s has no replicas and will be scaled to the add-on's count of %d", m.Title(), want)
	}
	return remedy.Problem{}
}

// kubectlName returns the arguments that select an object in kubectl.
func kubectlName(o *unstructured.Unstructured) []string {
	name := []string{strings.ToLower(o.GetKind()), o.GetName()}
	if o.GetNamespace() != "" {
		name = append(name, "--namespace", o.GetNamespace())
	}
	return name
}
