package pki

import "fmt"

// Imported is the key material of a running cluster that another tool created.
type Imported struct {
	Authorities    []CA // see OwnCA
	ServiceAccount ServiceAccount
	// Encryption lists the keys that Secrets may be encrypted with. The first one writes. It may be empty.
	Encryption []EncryptionKey
}

// OwnServiceAccount reads a service account signing key in PEM: PKCS #1, PKCS #8 or SEC 1.
func OwnServiceAccount(keyPEM []byte) (ServiceAccount, error) {
	key, err := ownKey(keyPEM)
	if err != nil {
		return ServiceAccount{}, fmt.Errorf("service account key: %w", err)
	}
	stored, err := encodeKey(key)
	if err != nil {
		return ServiceAccount{}, err
	}
	return readServiceAccount(stored)
}

// Import replaces the keys of new secrets, which have no leaf yet. Further encryption keys count as an unfinished
// rotation, so they are read until "certs rotate" has rewritten every Secret.
func (s *Secrets) Import(keys Imported) {
	for _, ca := range keys.Authorities {
		s.authorities[ca.Name] = &generations[CA]{current: ca}
	}
	s.serviceAccount.current = keys.ServiceAccount
	if len(keys.Encryption) > 0 {
		s.encryption = generations[EncryptionKey]{current: keys.Encryption[0], previous: keys.Encryption[1:]}
	}
}
