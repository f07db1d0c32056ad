package state

import (
	"encoding/json"
	"fmt"
	"slices"
)

// Verified is what operators have checked on their own machines, and others can therefore rely on. It exists only under a
// recipient's signature: a run that signs an identity of unknown origin deletes it first.
type Verified struct {
	// HostKeys has the SSH host key of each address, in the format of authorized_keys.
	HostKeys map[string]string `json:"hostKeys,omitempty"`
	// Bundles has the Digest of each record that was made from a bundle itself.
	Bundles []string `json:"bundles,omitempty"`
}

// HostKey returns the verified key of an address in the identity that was read last, or "". Unlike the other methods, it
// is safe for concurrent use.
func (d *Dir) HostKey(address string) string {
	if keys := d.hostKeys.Load(); keys != nil {
		return (*keys)[address]
	}
	return ""
}

// SaveVerified updates that part of the identity. A state without recipients stores nothing.
func (d *Dir) SaveVerified(v Verified) error {
	id, found, err := d.Identity()
	if err != nil || !found || !d.Sealed.on() {
		return err
	}
	id.Verified = v
	return d.SaveIdentity(id)
}

// hasSignedIdentity reports whether a recipient vouches for the identity that read returns.
func (d *Dir) hasSignedIdentity() bool {
	if d.borrowed != nil {
		return d.Sealed.on() && d.loanSigned
	}
	return slices.ContainsFunc(d.covering(identityName), func(s *signedSet) bool { return s.vouchesFor(identityName) })
}

// dropUnsigned deletes Verified from a stored identity that no recipient has signed. It precedes each new signature.
func (d *Dir) dropUnsigned() error {
	sets := d.covering(identityName)
	if len(sets) == 0 || sets[0].vouchesFor(identityName) {
		return nil
	}
	data, found, err := d.fetch(identityName)
	if err != nil || !found {
		return err
	}
	cleaned, changed, err := withoutVerified(data)
	if err != nil || !changed {
		return err
	}
	if err := d.put(identityName, cleaned); err != nil {
		return err
	}
	sets[0].digests[identityName], sets[0].verbatim[identityName] = digestOf(identityName, cleaned), versionOf(cleaned)
	return nil
}

// withoutVerified removes Verified from an encoded identity, and reports whether it had any.
func withoutVerified(data []byte) (cleaned []byte, changed bool, err error) {
	var id Identity
	if err := json.Unmarshal(data, &id); err != nil {
		return nil, false, fmt.Errorf("%s is damaged: %w", identityName, err)
	}
	if len(id.Verified.HostKeys) == 0 && len(id.Verified.Bundles) == 0 {
		return data, false, nil
	}
	id.Verified = Verified{}
	cleaned, err = encode(id)
	return cleaned, true, err
}
