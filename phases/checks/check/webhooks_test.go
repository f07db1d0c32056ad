package check

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/cluster"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/spec"
)

// TestADeadWebhookStopsARunThatMovesPods before it begins, and is named with what helps in any case.
func TestADeadWebhookStopsARunThatMovesPods(t *testing.T) {
	c := &cluster.Model{Desired: cluster.Desired{Spec: &spec.Cluster{Path: "dev.yaml"}}}
	dead := []kube.Webhook{{Kind: "ValidatingWebhookConfiguration", Configuration: "policy", Name: "all.example.com", Server: "service default/nobody", Fault: "it has no ready endpoint",
		Resources: []schema.GroupResource{{Resource: "nodes"}, {Resource: "pods"}}}}
	leaves := plan.Step{Verb: plan.Delete, Want: resource.NoPods{Node: "w"}}
	joins := plan.Step{Verb: plan.Create, Key: resource.Node{Host: "w"}.Key(), Want: resource.Node{Host: "w"}}
	for _, steps := range [][]plan.Step{nil, {leaves}, {joins}} {
		severity := finding.SeverityError
		if steps == nil {
			severity = finding.SeverityWarning
		}
		planned := []engine.Planned{{Waves: []engine.PlannedWave{{Batches: []plan.Batch{{Hosts: []string{""}, Steps: map[string][]plan.Step{"": steps}}}}}}}
		got := JudgeWebhooks(c, dead, planned)
		if len(got) != 1 || got[0].Severity != severity {
			t.Fatalf("findings %+v, want one of severity %s", got, severity)
		}
		for _, part := range []string{`ValidatingWebhookConfiguration "policy"`, "nodes and pods", "(service default/nobody) is unavailable: it has no ready endpoint", "make the backend (service default/nobody) available again, or temporarily delete the webhook configuration: clusterctl kubectl dev.yaml -- delete validatingwebhookconfiguration policy"} {
			if !strings.Contains(got[0].String(), part) {
				t.Errorf("%s: does not say %s", got[0], part)
			}
		}
	}
}
