package view

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/phases/backup/extract"
	"clusterctl/phases/backup/rehearsal"
)

func TestRehearsalOutput(t *testing.T) {
	findings := append([]rehearsal.Finding{{Code: rehearsal.ComponentFailed, Name: "etcd", Message: "<b>@all"}, {Code: rehearsal.WorkloadRestart}},
		slices.Repeat([]rehearsal.Finding{{Code: rehearsal.ObjectNotServed, Kind: "Workload", Name: "a"}}, 5000)...)
	for format, wants := range map[Format][]string{
		JSON:     {`"existing": []`, `"code": "object-not-served"`},
		Markdown: {`\<b\>\@all`, "more in the text and JSON output", "#### Not tested\n\n- kubelets"},
		Text: {"correct the component's configuration, or resolve the other findings", "make sure that these workloads can restart",
			"export and delete these objects before the upgrade"},
	} {
		var b strings.Builder
		err := NewOutput(&b, format).Upgrade(Upgrade{Rehearsal: &rehearsal.Report{Findings: findings, NotTested: []string{"kubelets"}}})
		if err != nil || format == Markdown && b.Len() > markdownSize {
			t.Errorf("%s: %d bytes, %v", format, b.Len(), err)
		}
		for _, want := range wants {
			if !strings.Contains(b.String(), want) {
				t.Errorf("%s lacks %q", format, want)
			}
		}
	}
}

func TestExtractOutputQuotesItsCommands(t *testing.T) {
	var b strings.Builder
	err := NewOutput(&b, Text).Extracted(Extracted{Spec: "dev.yaml", Path: "my shop.yaml", Result: extract.Result{Volumes: []extract.Volume{
		{Name: "a", Namespace: "shop", Claim: "data", Retained: true, Patch: `[{"op":"remove"}]`}, {Name: "b", Namespace: "shop", Claim: "cache"}}}})
	for _, want := range []string{`clusterctl etcd import dev.yaml "my shop.yaml"`, `-- patch pv a --type=json --patch '[{"op":"remove"}]'`,
		"shop/cache gets a new, empty volume", "extract the volume and its claim first, with --object ns/shop,pv/b,pvc/cache"} {
		if err != nil || !strings.Contains(b.String(), want) {
			t.Errorf("%v: no %q in:\n%s", err, want, &b)
		}
	}
}
