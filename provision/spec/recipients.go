package spec

import (
	"errors"
	"slices"
	"strings"

	"clusterctl/provision/remedy"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"golang.org/x/crypto/ssh"
)

// Sample keys that the examples of earlier releases contained.
const (
	// PublishedRecipient is a test key of age libraries. Its private key is in many public repositories.
	PublishedRecipient = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHsKLqeplhpW+uObz5dvMgjz1OxfM/XXUB+VHtZ6isGN"
	// SampleRecipient is the key in age's README. No user has its private key.
	SampleRecipient = "age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p"
)

// ErrPlaceholder reports a recipient of the examples that the user has yet to replace.
var ErrPlaceholder = errors.New("is a placeholder")

// ParseAgeRecipient reads an age or SSH public key.
func ParseAgeRecipient(text string) (age.Recipient, error) {
	switch {
	case strings.HasPrefix(text, "REPLACE_"):
		return nil, ErrPlaceholder
	case strings.HasPrefix(text, "ssh-"):
		return agessh.ParseRecipient(text)
	}
	list, err := age.ParseRecipients(strings.NewReader(text))
	if err != nil {
		return nil, err
	}
	return list[0], nil
}

// RecipientKey returns the public key that a recipient encrypts for, without comments and extra white space.
func RecipientKey(text string) string {
	if key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(text)); err == nil && strings.HasPrefix(text, "ssh-") {
		return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))
	}
	if r, err := ParseAgeRecipient(text); err == nil {
		if key, ok := r.(*age.X25519Recipient); ok {
			return key.String()
		}
	}
	return strings.TrimSpace(text)
}

// IsPublishedRecipient reports whether a recipient is the published test key.
func IsPublishedRecipient(text string) bool { return RecipientKey(text) == PublishedRecipient }

// IsOwnRecipient reports whether a recipient is neither of the sample keys.
func IsOwnRecipient(text string) bool {
	return !IsPublishedRecipient(text) && RecipientKey(text) != SampleRecipient
}

// SafeRecipients returns the recipients without the published test key.
func (s State) SafeRecipients() []string {
	return slices.DeleteFunc(slices.Clone(s.AgeRecipients), IsPublishedRecipient)
}

// MixedRecipients returns the post-quantum recipients and the others, if the spec has both. age encrypts for only one kind.
func (s State) MixedRecipients() (kinds [][]string) {
	var postQuantum, others []string
	for _, text := range s.AgeRecipients {
		switch r, err := ParseAgeRecipient(text); {
		case err != nil:
		case isPostQuantum(r):
			postQuantum = append(postQuantum, text)
		default:
			others = append(others, text)
		}
	}
	if len(postQuantum) == 0 || len(others) == 0 {
		return nil
	}
	return [][]string{others, postQuantum}
}

func isPostQuantum(r age.Recipient) bool {
	_, ok := r.(*age.HybridRecipient)
	return ok
}

// checkRecipients only warns about samples, because a restore and a revocation must work with a spec that has them.
func (v *validator) checkRecipients() {
	var replace = remedy.Do("use a public key from age-keygen (age1...), or a line of an SSH .pub file")
	for i, text := range v.c.Spec.State.AgeRecipients {
		path := at("state", "ageRecipients").Index(i)
		switch _, err := ParseAgeRecipient(text); {
		case errors.Is(err, ErrPlaceholder):
			v.warn(path, "is a placeholder, so no command can use this spec", replace)
		case err != nil:
			v.add(path, "is not a valid age recipient: "+strings.TrimPrefix(err.Error(), "error at line 1: "), replace)
		case IsPublishedRecipient(text):
			v.warn(path, "is a test key whose private key is published, so clusterctl encrypts nothing for it", replace)
		case RecipientKey(text) == SampleRecipient:
			v.warn(path, "is the sample key of age's documentation, whose private key you do not have", replace)
		}
	}
	if v.c.Spec.State.MixedRecipients() != nil {
		v.blockUp(at("state", "ageRecipients"), "mixes post-quantum keys (age1pq...) with SSH keys or other age keys, and age cannot encrypt for both",
			remedy.Do("use only post-quantum keys, or replace each of them with a new key").Run("age-keygen", "-pq=false"))
	}
}
