package pki

import (
	"crypto"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
)

// Fingerprint names a public key without showing anything of the private one.
type Fingerprint struct {
	Host   string `json:"host,omitempty"`
	Name   string `json:"name"`
	SHA256 string `json:"sha256"` // of the SubjectPublicKeyInfo (RFC 5280 section 4.1.2.7), lower-case hex
}

// Fingerprints gives authorities, service-account keys and all leaves, always in the same order. While an authority
// or the service-account key is rotated there are two of its name.
func (s *Secrets) Fingerprints() []Fingerprint {
	out := make([]Fingerprint, 0, len(s.leaves)+4)
	for _, name := range Authorities() {
		for _, ca := range s.authorities[name].trusted() {
			out = append(out, Fingerprint{Name: string(name), SHA256: spki(ca.cert.PublicKey)})
		}
	}
	for _, k := range s.serviceAccount.trusted() {
		out = append(out, Fingerprint{Name: string(ServiceAccountKeys), SHA256: spki(k.public)})
	}
	for _, key := range s.sortedKeys() {
		out = append(out, Fingerprint{Host: key.host, Name: key.name, SHA256: spki(s.leaves[key].cert.PublicKey)})
	}
	return out
}

// KeyIDs identifies the trusted generations of a CA or key, the newest last. The IDs are not secret.
func (s *Secrets) KeyIDs(m Material) (ids []string) {
	switch m {
	case Leaves:
	case ServiceAccountKeys:
		for _, key := range s.serviceAccount.trusted() {
			ids = append(ids, spki(key.public))
		}
	case EncryptionKeys:
		for _, key := range s.encryption.trusted() {
			ids = append(ids, key.Name)
		}
	default:
		for _, ca := range s.authorities[Authority(m)].trusted() {
			ids = append(ids, spki(ca.cert.PublicKey))
		}
	}
	return ids
}

// spki is empty for a key that cannot be encoded, which x509 would not have read.
func spki(pub crypto.PublicKey) string {
	der, err := x509.MarshalPKIXPublicKey(pub)
	if err != nil {
		return ""
	}
	sum := sha256.Sum256(der)
	return hex.EncodeToString(sum[:])
}
