package state

import (
	"slices"

	"clusterctl/provision/spec"
)

// Departure is a removed recipient who could decrypt the cluster's present keys.
type Departure struct {
	Recipient string `json:"recipient"`
	Revoking  bool   `json:"revoking,omitempty"` // a revocation has started since
}

// DepartedRecipients returns the public keys in Departed.
func (id Identity) DepartedRecipients() (out []string) {
	for _, d := range id.Departed {
		out = append(out, d.Recipient)
	}
	return out
}

// recordDepartures stores whom the next SaveSecrets removes, before the list of recipients stops showing it. It forgets
// those who are recipients again.
func (d *Dir) recordDepartures() error {
	change, err := d.Recipients()
	if err != nil || !change.Changes() {
		return err
	}
	id, found, err := d.Identity()
	if err != nil || !found {
		return err
	}
	before := id.Departed
	id.Departed = slices.DeleteFunc(slices.Clone(before), func(gone Departure) bool { return len(missingKeys([]string{gone.Recipient}, d.Sealed.Names)) == 0 })
	for _, recipient := range missingKeys(change.Removed, id.DepartedRecipients()) {
		if !spec.IsPublishedRecipient(recipient) { // See recordLeak.
			id.Departed = append(id.Departed, Departure{Recipient: recipient})
		}
	}
	if slices.Equal(id.Departed, before) {
		return nil
	}
	return d.SaveIdentity(id)
}
