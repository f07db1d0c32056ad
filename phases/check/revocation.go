package check

import (
	"clusterctl/phases/finding"
	"clusterctl/provision/remedy"
)

// OpenRevocations reports each leaked credential whose revocation has not finished.
func OpenRevocations(specPath string, leaked []string) (out []finding.Finding) {
	for _, what := range leaked {
		out = append(out, finding.Finding{Check: "certificates", Code: "revocation", Severity: finding.SeverityWarning,
			Message: "the leaked " + what + " credential still works, because its revocation has not finished",
			Remedy:  remedy.Textf("finish the revocation: clusterctl certs revoke %s --leaked %s", specPath, what)})
	}
	return out
}
