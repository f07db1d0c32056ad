package pki

import (
	"crypto/ecdsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"fmt"

	"github.com/go-jose/go-jose/v4"
)

// ServiceAccountKeySet returns the public keys that verify service account tokens, as a JSON Web Key Set (RFC 7517).
func (s *Secrets) ServiceAccountKeySet() (string, error) {
	var set jose.JSONWebKeySet
	for _, k := range s.serviceAccount.trusted() {
		der, err := x509.MarshalPKIXPublicKey(k.public)
		if err != nil {
			return "", fmt.Errorf("cannot encode the service account key: %w", err)
		}
		algorithm := "RS256"
		if key, ok := k.public.(*ecdsa.PublicKey); ok {
			algorithm = fmt.Sprint("ES", min(key.Params().BitSize, 512))
		}
		id := sha256.Sum256(der) // The API server derives the kid header in the same way.
		set.Keys = append(set.Keys, jose.JSONWebKey{Key: k.public, KeyID: base64.RawURLEncoding.EncodeToString(id[:]), Algorithm: algorithm, Use: "sig"})
	}
	text, err := json.Marshal(set)
	return string(text), err
}

// AnnounceServiceAccountKey records that the user was asked to publish the introduced key.
func (s *Secrets) AnnounceServiceAccountKey() {
	s.keyAnnounced = true
	s.turns++
}

// ServiceAccountKeyAnnounced reports whether the user was asked to publish the introduced key.
func (s *Secrets) ServiceAccountKeyAnnounced() bool {
	return s.keyAnnounced && s.Stage(ServiceAccountKeys) == Introduced
}
