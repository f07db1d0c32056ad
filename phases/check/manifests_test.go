package check

import (
	"testing"

	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/finding"
	"clusterctl/phases/plan"
)

func TestRejectedManifestBlocksOnlyIfNoEarlierStepCanHelp(t *testing.T) {
	step := func(apiVersion, kind string, have resource.Fact) plan.Step {
		objects, err := source.Objects("a.yaml", []byte("\n{apiVersion: "+apiVersion+", kind: "+kind+", metadata: {name: x}}"))
		if err != nil {
			t.Fatal(err)
		}
		return plan.Step{Verb: plan.Create, Want: objects[0], Have: have}
	}
	rejected := resource.Fact{Rejected: true, Detail: "invalid"}
	typo, deployment := step("apps/v1", "Deploymnt", rejected), step("apps/v1", "Deployment", resource.Fact{})
	restart := plan.Step{Verb: plan.Restart, Want: resource.Unit{Host: "cp-1", Name: "kube-apiserver.service"}}
	const message = "a.yaml: line 2: Deploymnt x: invalid"
	for name, c := range map[string]struct {
		waves    [][]plan.Step
		severity finding.Severity
		message  string
	}{
		"only step":              {[][]plan.Step{{}, {typo}}, finding.SeverityError, message},
		"after a built-in kind":  {[][]plan.Step{{deployment, typo}}, finding.SeverityError, message},
		"before another add-on":  {[][]plan.Step{{typo}, {deployment}}, finding.SeverityError, message},
		"after another add-on":   {[][]plan.Step{{deployment}, {typo}}, finding.SeverityWarning, message},
		"after a restart":        {[][]plan.Step{{restart}, {typo}}, finding.SeverityWarning, message},
		"after a CRD":            {[][]plan.Step{{step("apiextensions.k8s.io/v1", "CustomResourceDefinition", resource.Fact{}), typo}}, finding.SeverityWarning, message},
		"after a webhook change": {[][]plan.Step{{step("admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", resource.Fact{}), typo}}, finding.SeverityWarning, message},
		"Service":                {[][]plan.Step{{step("v1", "Service", rejected)}}, finding.SeverityWarning, "a.yaml: line 2: Service x: invalid"},
	} {
		var phase engine.Planned
		for _, steps := range c.waves {
			phase.Waves = append(phase.Waves, engine.PlannedWave{Batches: []plan.Batch{{Hosts: []string{""}, Steps: map[string][]plan.Step{"": steps}}}})
		}
		found := rejectedManifests(t.Context(), Input{Planned: []engine.Planned{phase}})
		if len(found) != 1 || found[0].Severity != c.severity || found[0].Message != c.message {
			t.Errorf("%s: got %+v", name, found)
		}
	}
}
