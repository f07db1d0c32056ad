package check

import (
	"testing"

	"clusterctl/components/addon/source"
	"clusterctl/components/resource"
	"clusterctl/phases/clients/kube"
	"clusterctl/phases/engine"
	"clusterctl/phases/model/plan"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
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
	with := func(s plan.Step, cause resource.Cause) plan.Step {
		s.Have = resource.Fact{Rejected: true, Detail: "invalid", Cause: cause, Advice: new(remedy.Do("clusterctl kubectl SPEC"))}
		return s
	}
	ofChart := func(s plan.Step) plan.Step {
		m := s.Want.(resource.Manifest)
		m.Source, m.Helm = "", true
		m.Object.SetAnnotations(map[string]string{kube.ReleaseNameAnnotation: "db", kube.ReleaseNamespaceAnnotation: "shop"})
		s.Want = m
		return s
	}
	release := func(provisional ...string) plan.Step {
		return plan.Step{Verb: plan.Update, Want: resource.Release{Name: "db", Provisional: provisional}}
	}
	none := resource.Fact{}
	immutable, config := with(ofChart(step("apps/v1", "StatefulSet", none)), resource.Immutable), ofChart(step("v1", "ConfigMap", none))
	hook := plan.Step{Verb: plan.Create, Want: resource.Hook{Object: step("batch/v1", "Job", none).Want.(resource.Manifest)}}
	site, pod, crd := step("example.com/v1", "Site", none), with(step("v1", "Pod", none), resource.Denied), step("apiextensions.k8s.io/v1", "CustomResourceDefinition", none)
	builtIn := step("apps/v1", "Deployment", none)
	builtIn.Want = resource.Manifest{Object: builtIn.Want.(resource.Manifest).Object}
	const ofRelease, ofSite, ofPod = "Helm release shop/db: StatefulSet x: invalid", "a.yaml: line 2: Site x: invalid", "a.yaml: line 2: Pod x: invalid"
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
		"Service":                {[][]plan.Step{{with(step("v1", "Service", none), resource.Allocated)}}, finding.SeverityWarning, "a.yaml: line 2: Service x: invalid"},

		"immutable":                        {[][]plan.Step{{release(), hook, config, immutable}}, finding.SeverityError, ofRelease},
		"immutable after another add-on":   {[][]plan.Step{{crd, deployment}, {release(), immutable}}, finding.SeverityError, ofRelease},
		"immutable that a hook may delete": {[][]plan.Step{{release(immutable.Want.Key().Name), hook, immutable}}, finding.SeverityWarning, ofRelease},
		"immutable after a host repair":    {[][]plan.Step{{restart}, {immutable}}, finding.SeverityWarning, ofRelease},
		"immutable after a DNS repair":     {[][]plan.Step{{builtIn}, {immutable}}, finding.SeverityWarning, ofRelease},
		"immutable after a drift repair":   {[][]plan.Step{{config}, {release(), immutable}}, finding.SeverityWarning, ofRelease},
		"immutable after another upgrade":  {[][]plan.Step{{release(), config}, {release(), immutable}}, finding.SeverityError, ofRelease},
		"invalid custom resource":          {[][]plan.Step{{deployment, with(site, resource.Invalid)}}, finding.SeverityError, ofSite},
		"custom resource after its CRD":    {[][]plan.Step{{crd, with(site, resource.Invalid)}}, finding.SeverityWarning, ofSite},
		"denied by an unchanged operator":  {[][]plan.Step{{with(site, resource.Dependent)}}, finding.SeverityError, ofSite},
		"denied by an upgraded operator":   {[][]plan.Step{{deployment, with(site, resource.Dependent)}}, finding.SeverityWarning, ofSite},
		"denied Pod":                       {[][]plan.Step{{config, pod}}, finding.SeverityError, ofPod},
		"Pod after its ServiceAccount":     {[][]plan.Step{{step("v1", "ServiceAccount", none), pod}}, finding.SeverityWarning, ofPod},
	} {
		var phase engine.Planned
		for _, steps := range c.waves {
			phase.Waves = append(phase.Waves, engine.PlannedWave{Batches: []plan.Batch{{Hosts: []string{""}, Steps: map[string][]plan.Step{"": steps}}}})
		}
		found := rejections([]engine.Planned{phase}, "prod.yaml")
		if len(found) != 1 || found[0].Severity != c.severity || found[0].Message != c.message {
			t.Fatalf("%s: got %+v", name, found)
		}
		want := "clusterctl kubectl prod.yaml"
		if c.severity == finding.SeverityWarning {
			want = "if the earlier steps of this run do not resolve this, " + want
		}
		if got := found[0].Remedy.String(); got != want && c.message != message {
			t.Errorf("%s: remedy %q, want %q", name, got, want)
		}
	}
}
