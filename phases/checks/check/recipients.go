package check

import (
	"context"
	"slices"

	"clusterctl/phases/report/finding"
	"clusterctl/phases/storage/state"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

const recipientsCheck = "state-recipients"

func hasKey(recipients []string, key string) bool {
	return slices.ContainsFunc(recipients, func(r string) bool { return spec.RecipientKey(r) == key })
}

// UnsafeRecipients refuses to encrypt the keys only for the sample key. It accepts the recipients that the state already has,
// and those of a backup that replaces a lost state.
func UnsafeRecipients(c *spec.Cluster, dir *state.Dir) ([]finding.Finding, error) {
	change, err := dir.Recipients()
	if err != nil || dir.Unpacked() {
		return nil, err
	}
	wanted := c.Spec.State.AgeRecipients
	if hasKey(wanted, spec.SampleRecipient) && !slices.ContainsFunc(wanted, spec.IsOwnRecipient) && change.Changes() {
		return []finding.Finding{finding.Refusal(c.Path, "spec.state.ageRecipients has only a sample key, so you could not decrypt the cluster's keys again",
			remedy.Do("replace it with a public key from age-keygen (docs/guides/state.md)"))}, nil
	}
	return nil, nil
}

// Recipients judges who can decrypt the cluster's keys now, and who can after the run.
func Recipients(c *spec.Cluster, dir *state.Dir, unattended bool) ([]finding.Finding, error) {
	out, err := UnsafeRecipients(c, dir)
	if err != nil || len(out) > 0 {
		return out, err
	}
	change, err := dir.Recipients()
	if err != nil {
		return nil, err
	}
	warn := func(message string, do remedy.Steps) {
		out = append(out, finding.Finding{Check: recipientsCheck, Severity: finding.SeverityWarning, Message: message, Remedy: do})
	}
	if hasKey(change.Stored, spec.PublishedRecipient) {
		warn("the cluster's keys are encrypted for a test key whose private key is published (it ends in Z6isGN), so anyone with a copy of the state or a backup can decrypt it",
			remedy.Do("remove that key from spec.state.ageRecipients").
				Then("then replace the cluster's keys").Run("clusterctl", "certs", "revoke", c.Path, "--leaked", "state").
				Then("then take a new backup").Run("clusterctl", "etcd", "backup", c.Path).
				Then("then delete the older backups, and change the credentials in your Secrets"))
	}
	if hasKey(c.Spec.State.AgeRecipients, spec.SampleRecipient) {
		warn("spec.state.ageRecipients has the sample key of age's documentation, whose private key you do not have", remedy.Do("remove that key from spec.state.ageRecipients"))
	}
	var allow = remedy.Do("restore spec.state.ageRecipients, or set spec.state.unencrypted: true")
	switch {
	case change.Decrypts && c.Spec.State.Unencrypted:
	case change.Decrypts && (unattended || c.Spec.State.S3 != nil):
		out = append(out, finding.Refusal(c.Path, "the spec has no state.ageRecipients, so this run would store the cluster's keys without encryption", allow))
	case change.Decrypts:
		warn("the spec has no state.ageRecipients, so the cluster's keys will be stored without encryption; a run with --yes refuses that", allow)
	case !change.Changes() || dir.Sealed.CanDecrypt():
	case len(change.Removed) > 0:
		warn("your private key matches none of the new recipients, so you cannot decrypt the cluster's keys with it after this run, and they will have to review and sign the state",
			remedy.Do("check spec.state.ageRecipients for typos").Then("to undo the change later, use the copy in %s (docs/guides/state.md)", dir.PreviousKeys()))
	default:
		warn("cannot confirm that you can decrypt the cluster's keys after this run, because no private key matches spec.state.ageRecipients; the recipients will have to review and sign the state",
			remedy.Do("set CLUSTERCTL_AGE_IDENTITY to one of the private keys"))
	}
	return out, nil
}

func recipients(_ context.Context, in Input) ([]finding.Finding, error) {
	if in.State.Exposure() != nil { // That check has its own row.
		return nil, nil
	}
	c := in.Cluster.Spec
	if e := (state.Sealed{Names: c.Spec.State.AgeRecipients}).Exposure("the cluster's keys", nil); e != nil && in.Fresh && !in.emergency() {
		return reportExposure(c, e, false), nil // An existing cluster continues without that key.
	}
	return Recipients(c, in.State, in.Unattended)
}
