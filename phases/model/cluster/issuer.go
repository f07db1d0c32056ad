package cluster

import (
	"cmp"
	"slices"
	"strings"

	"clusterctl/components/release"
	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// droppedIssuers refuses a spec that would invalidate the tokens that API servers are issuing now.
func (c *Model) droppedIssuers() []finding.Finding {
	var out []finding.Finding
	for _, issuer := range slices.Compact(slices.Sorted(slices.Values(c.Live.Issuers))) {
		if issuer != "" && !strings.HasPrefix(issuer, spec.IssuerPrefix) && !slices.Contains(c.Spec.ServiceAccountIssuers(), issuer) {
			out = append(out, finding.Refusal(c.Spec.Path, "running pods have service account tokens issued by "+issuer+", but the spec no longer accepts that issuer",
				remedy.Do("add that issuer to spec.kubernetes.serviceAccountIssuer.accepted")))
		}
	}
	return out
}

// ServesMinor reports whether the API has the kinds of Kubernetes 1.minor after the run. It may emulate an older version.
func (c *Model) ServesMinor(minor int) bool {
	return !release.Before(cmp.Or(c.Release.FormerVersion(), c.Release.Kubernetes), minor)
}
