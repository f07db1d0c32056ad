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

// HasKeyFor reports whether the secrets have the private key of any CA in a host's trust files.
func (s *Secrets) HasKeyFor(trustFiles []byte) bool {
	onHost := blocksOf(trustFiles)
	return slices.ContainsFunc(Authorities(), func(name Authority) bool {
		return slices.ContainsFunc(s.authorities[name].trusted(), func(ca CA) bool { return ca.key != nil && contains(onHost, ca.cert.Raw) })
	})
}

// Shares reports whether a host's trust file has any generation of a CA. This proves nothing if the CA has a private key.
func (s *Secrets) Shares(name Authority, trustFile []byte) bool {
	return slices.ContainsFunc(blocksOf(s.Known(name)), func(cert []byte) bool { return contains(blocksOf(trustFile), cert) })
}

// HasCertificate reports whether a trust file has any PEM block.
func HasCertificate(trustFile []byte) bool { return len(blocksOf(trustFile)) > 0 }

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
