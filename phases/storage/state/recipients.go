package state

import (
	"slices"
	"strings"

	"clusterctl/provision/spec"
)

// previousSuffix marks the copy of a file from before a change of recipients that locked its author out.
const previousSuffix = ".previous"

// previousNames are the files of that copy.
var previousNames = []string{readersName + previousSuffix, sealedName + previousSuffix}

// Recipients compares who can decrypt the stored keys with the recipients in the spec. Order and comments do not count.
type Recipients struct {
	Stored         []string // empty if the keys are not stored yet, or not encrypted
	Added, Removed []string
	WasPlain       bool // the keys are stored without encryption
	Decrypts       bool // the keys are encrypted, and the spec has no recipients
}

// Changes reports whether saving the keys changes who can read them.
func (r Recipients) Changes() bool { return len(r.Added)+len(r.Removed) > 0 || r.Decrypts }

// Recipients returns what the next SaveSecrets changes. It does not decrypt the keys.
func (d *Dir) Recipients() (out Recipients, err error) {
	encrypted, err := d.Encrypted()
	if err != nil {
		return out, err
	}
	if _, out.WasPlain, err = d.read(secretsName); err != nil {
		return out, err
	}
	if encrypted {
		list, _, err := d.read(readersName)
		if err != nil {
			return out, err
		}
		out.Stored = parseRecipients(list)
	}
	out.WasPlain = out.WasPlain && !encrypted && d.borrowed == nil
	out.Added, out.Decrypts = missingKeys(d.Sealed.Names, out.Stored), encrypted && !d.Sealed.on()
	if !out.Decrypts { // Without encryption, the previous recipients can still read the keys.
		out.Removed = missingKeys(out.Stored, d.Sealed.Names)
	}
	return out, nil
}

// CompareRecipients returns what changes for an existing cluster whose spec lists other recipients.
func CompareRecipients(stored, wanted []string) Recipients {
	out := Recipients{Stored: stored, WasPlain: len(stored) == 0, Added: missingKeys(wanted, stored), Decrypts: len(stored) > 0 && len(wanted) == 0}
	if !out.Decrypts {
		out.Removed = missingKeys(stored, wanted)
	}
	return out
}

// parseRecipients returns the recipients in the content of readersName.
func parseRecipients(list []byte) (out []string) {
	for line := range strings.Lines(string(list)) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			out = append(out, line)
		}
	}
	return out
}

// missingKeys returns the recipients whose key is not among others.
func missingKeys(recipients, others []string) []string {
	return slices.DeleteFunc(slices.Clone(recipients), func(r string) bool {
		return slices.ContainsFunc(others, func(o string) bool { return slices.Equal(publicKey(o), publicKey(r)) })
	})
}

// publicKey returns the fields of a recipient without the comment of an SSH key.
func publicKey(recipient string) []string {
	fields := strings.Fields(recipient)
	return fields[:min(2, len(fields))]
}

// CanDecrypt reports whether a private key of this run decrypts what is encrypted for the recipients.
func (s Sealed) CanDecrypt() bool {
	probe, err := s.seal(nil)
	if err == nil {
		_, err = s.open(probe)
	}
	return err == nil
}

// PreviousKeys returns where keepPrevious stores the encrypted keys.
func (d *Dir) PreviousKeys() string { return d.where(sealedName + previousSuffix) }

// keepPrevious copies the encrypted keys if this run could not decrypt them for the new recipients, which may have a typo.
func (d *Dir) keepPrevious() error {
	if change, err := d.Recipients(); err != nil || len(change.Removed) == 0 || d.Sealed.CanDecrypt() {
		return err
	}
	for _, name := range previousNames {
		data, _, err := d.read(strings.TrimSuffix(name, previousSuffix))
		if err == nil {
			err = d.write(name, data)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// dropPrevious deletes that copy once a run has shown that the current recipients work.
func (d *Dir) dropPrevious() error {
	if _, found, err := d.read(previousNames[0]); err != nil || !found || d.Sealed.on() && !d.Sealed.CanDecrypt() {
		return err
	}
	return d.drop(previousNames[1], previousNames[0])
}

// Describe returns the change as one step.
func (r Recipients) Describe() string {
	if r.Decrypts {
		return "store the cluster's keys without encryption"
	}
	var parts []string
	if len(r.Added) > 0 {
		parts = append(parts, "encrypt the cluster's keys for "+strings.Join(r.Added, " and "))
	}
	if len(r.Removed) > 0 {
		parts = append(parts, "stop encrypting the cluster's keys for "+strings.Join(r.Removed, " and "))
	}
	return strings.Join(parts, ", ")
}

// Abbreviated shortens public keys to their ends, because a post-quantum key has about 2,000 characters.
func Abbreviated(recipients []string) (out []string) {
	const shown = 12
	for _, r := range recipients {
		if key := spec.RecipientKey(r); len(key) > 2*shown {
			r = strings.Replace(r, key[shown:len(key)-shown], "...", 1)
		}
		out = append(out, r)
	}
	return out
}
