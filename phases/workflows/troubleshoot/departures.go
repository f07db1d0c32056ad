package troubleshoot

import (
	"strings"

	"clusterctl/phases/pipeline/session"
	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
)

// departures warns of removed recipients until their keys are revoked, or that is waived.
func departures(s session.Session) []finding.Finding {
	id, _, _ := s.State.Identity() // The survey has read it.
	if len(id.Departed) == 0 {
		return nil
	}
	return []finding.Finding{{Check: finding.Departure, Severity: finding.SeverityWarning,
		Message: "these removed recipients still know the cluster's keys: " + strings.Join(state.Abbreviated(id.DepartedRecipients()), ", "),
		Remedy: remedy.Do("remove their SSH logins, then replace the keys").Run("clusterctl", "certs", "revoke", s.Spec.Path, "--leaked", "state").
			Then("or accept the risk").Run("clusterctl", "state", "waive", s.Spec.Path)}}
}
