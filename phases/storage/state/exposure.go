package state

import (
	"fmt"
	"slices"

	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// leakedState is the entry of Identity.Leaked for all keys of the state.
const leakedState = "state"

// Exposure is the reason why keys or a snapshot are not written: others could read them.
type Exposure struct {
	Message string
	Remedy  remedy.Steps
}

// Err returns the refusal, or nil for a nil Exposure.
func (e *Exposure) Err() error {
	if e == nil {
		return nil
	}
	return remedy.With(remedy.Refuse("%s", e.Message), e.Remedy)
}

// Exposure returns nil if secret data may be written to a bucket. A nil bucket stands for this machine.
func (s Sealed) Exposure(data string, bucket any) *Exposure {
	switch {
	case slices.ContainsFunc(s.Names, spec.IsPublishedRecipient):
		return &Exposure{"spec.state.ageRecipients has a test key whose private key is published (it ends in Z6isGN), so anyone could decrypt " + data,
			remedy.Do("replace it with a public key from age-keygen (docs/guides/state.md)")}
	case bucket != nil && !s.on() && !s.Unencrypted:
		return &Exposure{fmt.Sprintf("%s would be stored in %v without encryption", data, bucket),
			remedy.Do("set spec.state.ageRecipients (docs/guides/state.md), or set spec.state.unencrypted: true")}
	}
	return nil
}

// Exposure returns nil if the cluster's keys may be written to this location.
func (d *Dir) Exposure() *Exposure { return d.Sealed.Exposure("the cluster's keys", d.Shared) }

// refusePlainKeys guards each write of unencrypted keys. An emergency may replace those that the bucket already has.
func (d *Dir) refusePlainKeys(replaces bool) error {
	if d.Emergency && replaces {
		return nil
	}
	return d.Exposure().Err()
}

// encryptedForPublishedKey reports whether the published test key decrypts the stored keys.
func (d *Dir) encryptedForPublishedKey() (bool, error) {
	list, _, err := d.read(readersName)
	return slices.ContainsFunc(parseRecipients(list), spec.IsPublishedRecipient), err
}

// withLeak adds the revocation that is due if the keys are encrypted for the published test key.
func (d *Dir) withLeak(id Identity) (Identity, error) {
	published, err := d.encryptedForPublishedKey()
	if published && !slices.Contains(id.Leaked, leakedState) {
		id.Leaked = append(id.Leaked, leakedState)
	}
	return id, err
}

// recordLeak stores that revocation, before the list of recipients stops showing the need for it.
func (d *Dir) recordLeak() error {
	if published, err := d.encryptedForPublishedKey(); err != nil || !published {
		return err
	}
	id, found, err := d.Identity()
	if err != nil || !found {
		return err
	}
	return d.SaveIdentity(id)
}
