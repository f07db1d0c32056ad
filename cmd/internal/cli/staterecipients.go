package cli

import (
	"slices"
	"strings"

	"clusterctl/phases/storage/state"
	"clusterctl/provision/event"
	"clusterctl/provision/remedy"
	"clusterctl/provision/spec"
)

// sealedFor returns s with some of the spec's recipients.
func sealedFor(c *spec.Cluster, s state.Sealed, recipients []string) (state.Sealed, error) {
	s.Names, s.Recipients = nil, nil
	hasOwn := slices.ContainsFunc(recipients, spec.IsOwnRecipient)
	for i, text := range recipients {
		if hasOwn && spec.IsPublishedRecipient(text) { // Without another recipient, the state opens but refuses to encrypt.
			continue
		}
		r, err := spec.ParseAgeRecipient(text)
		if err != nil {
			return s, remedy.With(remedy.Refuse("%s: spec.state.ageRecipients[%d] %v", c.Origin("spec.state.ageRecipients"), i, err),
				remedy.Do("replace it with a public key from age-keygen (docs/guides/state.md)"))
		}
		s.Names, s.Recipients = append(s.Names, text), append(s.Recipients, r)
	}
	return s, nil
}

// unmixRecipients removes recipients from a spec that mixes two kinds of keys, so that backups, restores and revocations can
// still encrypt. The spec's validation stops an ordinary up.
func unmixRecipients(c *spec.Cluster, d *state.Dir) (err error) {
	kinds := c.Spec.State.MixedRecipients()
	if kinds == nil {
		return nil
	}
	c.Spec.State.AgeRecipients = usableRecipients(c, d, kinds)
	d.Events.Emit(event.Event{Kind: event.Warning, Text: "spec.state.ageRecipients mixes post-quantum keys with others, so this command encrypts only for " +
		strings.Join(state.Abbreviated(c.Spec.State.AgeRecipients), " and ")})
	d.Sealed, err = sealedFor(c, d.Sealed, c.Spec.State.AgeRecipients)
	return err
}

// usableRecipients returns the spec's recipients that the state already has. If it has none, as after its loss, they are
// the kind of recipients that the operator's key belongs to.
func usableRecipients(c *spec.Cluster, d *state.Dir, kinds [][]string) []string {
	if change, err := d.Recipients(); err == nil { // The command reports a state that cannot be read.
		for _, kind := range kinds {
			if known := slices.DeleteFunc(slices.Clone(kind), func(r string) bool { return slices.Contains(change.Added, r) }); slices.ContainsFunc(known, spec.IsOwnRecipient) {
				return known
			}
		}
	}
	for _, kind := range kinds {
		if sealed, err := sealedFor(c, d.Sealed, kind); err == nil && sealed.CanDecrypt() {
			return kind
		}
	}
	return kinds[0]
}
