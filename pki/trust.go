package pki

import (
	"bytes"
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"slices"
	"strings"
)

// CertificateFingerprints returns the SHA-256 of each trusted certificate of a CA, as "openssl x509 -fingerprint" prints it.
func (s *Secrets) CertificateFingerprints(name Authority) (out []string) {
	for _, ca := range s.authorities[name].trusted() {
		out = append(out, strings.ReplaceAll(fmt.Sprintf("% X", sha256.Sum256(ca.cert.Raw)), " ", ":"))
	}
	return out
}

// Controls reports whether the secrets belong to the CA that a host's trust file names. Certificates are public, so one in
// common counts only with its private key. Without a key, as for an external CA, the host must trust every generation.
func (s *Secrets) Controls(name Authority, trustFile []byte) bool {
	all, onHost := s.authorities[name].trusted(), blocksOf(trustFile)
	trusted := func(ca CA) bool { return contains(onHost, ca.cert.Raw) }
	return slices.ContainsFunc(all, func(ca CA) bool { return ca.key != nil && trusted(ca) }) || !slices.ContainsFunc(all, func(ca CA) bool { return !trusted(ca) })
}

// blocksOf returns the contents of the PEM blocks in a text.
func blocksOf(text []byte) (out [][]byte) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		out = append(out, block.Bytes)
	}
	return out
}

func contains(blocks [][]byte, block []byte) bool {
	return slices.ContainsFunc(blocks, func(b []byte) bool { return bytes.Equal(b, block) })
}
