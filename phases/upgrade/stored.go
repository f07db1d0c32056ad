package upgrade

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/phases/finding"
)

// CustomAPI is a CustomResourceDefinition.
type CustomAPI struct {
	Name           string
	Stored, Served []string // versions
}

// finding names the versions in which objects may be stored and which nobody can ask for any more;
// false when there are none. The API servers still read them, so an upgrade may continue.
func (a CustomAPI) finding() (finding.Finding, bool) {
	gone := slices.DeleteFunc(slices.Clone(a.Stored), func(v string) bool { return slices.Contains(a.Served, v) })
	return finding.Finding{Check: "stored-versions", Severity: finding.SeverityWarning,
		Message: fmt.Sprintf("objects of CRD %s may be stored in version %s, which the CRD does not serve", a.Name, strings.Join(gone, ", ")),
		Remedy:  "migrate each object to the storage version by rewriting it, then remove the old version from status.storedVersions and finally from the CRD's list of versions"}, len(gone) > 0
}
