package check

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/client-go/kubernetes/scheme"

	"clusterctl/components/resource"
	"clusterctl/phases/engine"
	"clusterctl/phases/finding"
	"clusterctl/phases/plan"
)

// rejectedManifests reports the manifests that the API server rejected in a dry run. A rejection is an error only if the run
// is certain to fail on it. An earlier step may upgrade the API server, start an operator or define the object's kind.
func rejectedManifests(_ context.Context, in Input) []finding.Finding {
	var out []finding.Finding
	certain := true
	for _, phase := range in.Planned {
		for _, wave := range phase.Waves {
			changes := false
			for s := range engine.Each([]engine.Planned{{Waves: []engine.PlannedWave{wave}}}) {
				m, ok := s.Want.(resource.Manifest)
				if !ok || !s.Have.Rejected || m.Source == "" {
					changes, certain = true, certain && keepsAPI(s)
					continue
				}
				f := finding.Finding{Check: "manifests", Severity: finding.SeverityWarning, Message: fmt.Sprintf("%s: %s: %s", m.Source, m.Title(), s.Have.Detail)}
				if certain && m.Object.GetKind() != "Service" { // The run may free a Service's address or node port.
					f.Severity = finding.SeverityError
				}
				out = append(out, f)
			}
			certain = certain && !changes
		}
	}
	return out
}

// keepsAPI reports whether a step applies a built-in kind that does not affect validation.
func keepsAPI(s plan.Step) bool {
	m, ok := s.Want.(resource.Manifest)
	if !ok {
		return false
	}
	kind := m.Object.GroupVersionKind()
	return scheme.Scheme.Recognizes(kind) && !slices.Contains(extensionGroups, kind.Group)
}

// extensionGroups hold the objects that add kinds or admission rules to the API.
var extensionGroups = []string{"admissionregistration.k8s.io", "apiextensions.k8s.io", "apiregistration.k8s.io"}
