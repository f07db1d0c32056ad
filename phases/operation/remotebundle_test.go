package operation

import (
	"slices"
	"strings"
	"testing"

	"clusterctl/components/bundle"
	"clusterctl/phases/finding"
)

func TestPlanWithARemoteBundleReportsUncheckedArguments(t *testing.T) {
	o, _, _ := living(t)
	local := o.Bundle
	o.Bundle = func(kubernetes, arch string) (*bundle.Bundle, error) {
		b, err := local(kubernetes, arch)
		if err != nil {
			return nil, err
		}
		for i, a := range b.Manifest.Artifacts {
			if a.Name == "runc" { // The plan has to send it.
				b.Manifest.Artifacts[i].SHA256 = strings.Repeat("0", len(a.SHA256))
			}
		}
		return bundle.DescribeRemote(t.TempDir(), b.Manifest), nil
	}
	o.Spec.Spec.Kubernetes.APIServerArgs = map[string]string{"max-requests-inflight": "800"}
	v, err := o.Look(t.Context())
	if err != nil || v.Verdict() != nil || !v.Changes() {
		t.Fatalf("error %v, findings %v", err, v.Findings)
	}
	if !slices.ContainsFunc(v.Findings, func(f finding.Finding) bool {
		return strings.Contains(f.Text(), "; to download the bundle and check them now: clusterctl upgrade plan ")
	}) {
		t.Errorf("findings %v", v.Findings)
	}
}
