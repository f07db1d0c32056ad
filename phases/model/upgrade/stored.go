package upgrade

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/phases/report/finding"
	"clusterctl/provision/remedy"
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
		Message: fmt.Sprintf("CRD %s might still have objects stored in versions that it does not serve: %s", a.Name, strings.Join(gone, ", ")),
		Remedy:  remedy.Do("migrate the stored objects to the current version").Then("then remove the old versions from the CRD's status.storedVersions")}, len(gone) > 0
}
