package restore

import (
	"fmt"
	"slices"
	"strings"

	"clusterctl/phases/pipeline/run"
	"clusterctl/phases/report/finding"
	"clusterctl/pki"
	"clusterctl/provision/inventory"
	"clusterctl/provision/prose"
	"clusterctl/provision/remedy"
)

// authenticateState lets the operator and the surviving hosts judge a state that came with a backup. Anyone who can write to
// the backup bucket can supply such a state.
func authenticateState(r *run.Run) error {
	if !r.State.Unpacked() {
		return nil
	}
	c := r.Model()
	var agree, differ []string
	for _, h := range c.Inventory.Hosts {
		switch trusted := r.Observed.Reports[h.Name].CA; {
		case trusted == "":
		case c.Secrets.Controls(pki.ClusterCA, []byte(trusted)):
			agree = append(agree, h.Name)
		default:
			differ = append(differ, h.Name)
		}
	}
	fingerprint := "SHA-256 fingerprint " + strings.Join(c.Secrets.CertificateFingerprints(pki.ClusterCA), " and ")
	if len(differ) > 0 {
		problem := fmt.Sprintf("the cluster CA in the backup's state (%s) is not the CA of %s", fingerprint, prose.Few(differ))
		if outvoted(c.Inventory, agree, differ) {
			return remedy.With(remedy.Refuse("%s; the backup may be forged, or from before a CA rotation", problem),
				remedy.Do("if these hosts missed a CA rotation, remove them from the spec").Then("otherwise choose another backup").Run("clusterctl", "etcd", "backups", r.Spec.Path))
		}
		r.Findings = append(r.Findings, finding.Finding{Check: "certificates", Code: "backup-ca", Severity: finding.SeverityWarning, Message: problem})
	}
	evidence := "no surviving host confirms it; " + remedy.Do("compare it with the CA certificate in one of your kubeconfigs").String()
	if len(agree) > 0 {
		evidence = "it matches the CA of " + prose.Few(agree)
	}
	if r.State.BorrowedIsSigned() {
		evidence = "a key in spec.state.ageRecipients has signed the state; " + evidence
	} else {
		r.Findings = append(r.Findings, finding.Finding{Check: "certificates", Code: "backup-unsigned", Severity: finding.SeverityWarning,
			Message: "no key in spec.state.ageRecipients has signed the backup's state, so it is from an earlier release, from a removed recipient, or forged"})
	}
	r.Notef("the cluster state is taken from the backup; its cluster CA has the %s; %s", fingerprint, evidence)
	r.Intent.Question = fmt.Sprintf("Trust the cluster CA with the %s, and overwrite the data of cluster %q with the backup?", fingerprint, r.Name())
	return nil
}

// outvoted reports whether at least half of the hosts that count differ. Workers count only if no control plane survives.
func outvoted(inv inventory.Inventory, agree, differ []string) bool {
	planes := func(names []string) int {
		return len(slices.DeleteFunc(inv.ControlPlanes(), func(h inventory.Host) bool { return !slices.Contains(names, h.Name) }))
	}
	if planes(agree)+planes(differ) > 0 {
		return planes(differ) >= planes(agree)
	}
	return len(differ) >= len(agree)
}
