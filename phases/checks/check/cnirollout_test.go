package check

import (
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"clusterctl/components/addon"
	"clusterctl/components/resource"
	"clusterctl/e2e/phasetest"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/access"
	"clusterctl/phases/model/cluster"
)

func TestCNIRolloutNamesChangesThatReachAllNodes(t *testing.T) {
	object := func(text string) resource.Resource {
		o := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte(text), o); err != nil {
			t.Fatal(err)
		}
		out, err := resource.Manifests(o)
		if err != nil {
			t.Fatal(err)
		}
		return out[0]
	}
	const set = "{apiVersion: apps/v1, kind: DaemonSet, metadata: {namespace: kube-system, name: cilium}, spec: {template: {spec: {volumes: [{configMap: {name: cilium-config}}]}}}}"
	agent, manual := object(set), object(strings.Replace(set, "spec: {template", "spec: {updateStrategy: {type: OnDelete}, template", 1))
	config := object("{apiVersion: v1, kind: ConfigMap, metadata: {namespace: kube-system, name: cilium-config}}")
	unused := object("{apiVersion: v1, kind: ConfigMap, metadata: {namespace: kube-system, name: dashboards}}")
	installation := object("{apiVersion: operator.tigera.io/v1, kind: Installation, metadata: {name: default}}")
	for name, c := range map[string]struct {
		network string
		objects []resource.Resource // the first one changes
		keys    string
		ready   int32
		held    bool
		warning string
	}{
		"a local setting":    {"cni: cilium", []resource.Resource{config, agent}, "debug", 3, true, ""},
		"the routing mode":   {"cni: cilium", []resource.Resource{config, agent}, "debug routing-mode", 3, true, "all nodes at once, because they must agree on routing-mode"},
		"the spec says so":   {"cni: cilium, rollout: allNodes", []resource.Resource{agent}, "spec.volumes", 3, true, "because spec.network.rollout is allNodes"},
		"only metadata":      {"cni: cilium", []resource.Resource{agent}, "", 3, false, ""},
		"another ConfigMap":  {"cni: cilium", []resource.Resource{unused, agent}, "panel", 3, false, ""},
		"its own OnDelete":   {"cni: cilium", []resource.Resource{manual}, "spec.volumes", 3, false, ""},
		"no agent is ready":  {"cni: cilium", []resource.Resource{agent}, "spec.volumes", 0, false, ""},
		"an operator's pods": {"cni: calico", []resource.Resource{installation}, "", 3, false, "operator controls DaemonSet calico-system/calico-node and clusterctl cannot hold it"},
	} {
		model := phasetest.ClusterOf(t, phasetest.SSHSpec("v1.37.4", 1, 2, "  network: {"+c.network+"}\n"), phasetest.NewSecrets(t))
		model = phasetest.Resolve(t, model, cluster.Snapshot{Agent: &appsv1.DaemonSetStatus{NumberReady: c.ready}})
		a := addon.Addon{Title: "cni", Own: true, Objects: c.objects}
		model.Rendered, model.Facts = []addon.Addon{a}, resource.Facts{c.objects[0].Key(): {Exists: true, PodChanges: c.keys}}
		if pods := model.AgentRollout(a).Pods; (pods != nil) != c.held || pods != nil && pods.Together != (c.warning != "") {
			t.Errorf("%s: the pods are replaced as %+v", name, pods)
		}
		found := networkRollout(t.Context(), Input{Env: &engine.Env{Clients: &access.Clients{Cluster: model}}})
		if (len(found) > 0) != (c.warning != "") || len(found) > 0 && (!strings.HasSuffix(found[0].Message, c.warning) ||
			found[0].Remedy.String() != "try the change on another cluster first, and apply it when pod traffic may be interrupted") {
			t.Errorf("%s: %+v", name, found)
		}
	}
}
