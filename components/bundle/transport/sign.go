package transport

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"github.com/opencontainers/go-digest"

	"clusterctl/components/bundle"
	"clusterctl/provision/remedy"
)

// signature is a statement about a bundle with the signature of a key of one's own, as Sigstore writes it
// (sigstore/protobuf-specs, sigstore_bundle.proto v0.3).
type signature struct {
	MediaType            string `json:"mediaType"`
	VerificationMaterial struct {
		PublicKey struct {
			Hint string `json:"hint"`
		} `json:"publicKey"`
	} `json:"verificationMaterial"`
	Envelope envelope `json:"dsseEnvelope"`
}

const signatureType = "application/vnd.dev.sigstore.bundle.v0.3+json"

// envelope is a signed text (secure-systems-lab/dsse, envelope.md).
type envelope struct {
	Payload     []byte `json:"payload"`
	PayloadType string `json:"payloadType"`
	Signatures  []struct {
		Sig []byte `json:"sig"`
	} `json:"signatures"`
}

const statementType = "application/vnd.in-toto+json"

// signed is what a signature covers (secure-systems-lab/dsse, protocol.md: PAE).
func (e envelope) signed() []byte {
	return fmt.Appendf(nil, "DSSEv1 %d %s %d %s", len(e.PayloadType), e.PayloadType, len(e.Payload), e.Payload)
}

// statement says how a bundle was made (in-toto Statement v1 with the predicate of SLSA's provenance v1).
type statement struct {
	Type          string     `json:"_type"`
	Subject       []subject  `json:"subject"`
	PredicateType string     `json:"predicateType"`
	Predicate     provenance `json:"predicate"`
}

type subject struct {
	Name   string            `json:"name,omitempty"`
	URI    string            `json:"uri,omitempty"`
	Digest map[string]string `json:"digest,omitempty"`
}

type provenance struct {
	BuildDefinition struct {
		BuildType            string            `json:"buildType"`
		ExternalParameters   map[string]string `json:"externalParameters"`
		ResolvedDependencies []subject         `json:"resolvedDependencies"`
	} `json:"buildDefinition"`
	RunDetails struct {
		Builder struct {
			ID string `json:"id"`
		} `json:"builder"`
	} `json:"runDetails"`
}

// buildType names what "bundle build" does; SLSA wants a URI.
const buildType = "urn:clusterctl:bundle:build:v1"

func stated(b *bundle.Bundle, manifest digest.Digest) statement {
	s := statement{
		Type: "https://in-toto.io/Statement/v1", PredicateType: "https://slsa.dev/provenance/v1",
		Subject: []subject{{Name: b.Kubernetes, Digest: map[string]string{"sha256": manifest.Encoded()}}},
	}
	build := &s.Predicate.BuildDefinition
	build.BuildType = buildType
	build.ExternalParameters = map[string]string{"kubernetes": b.Kubernetes, "os": b.OS, "arch": b.Arch}
	for _, c := range b.Components {
		build.ResolvedDependencies = append(build.ResolvedDependencies, subject{Name: c.Name, URI: "urn:clusterctl:component:" + c.Name + ":" + c.Version})
	}
	s.Predicate.RunDetails.Builder.ID = buildType
	return s
}

// ParsePrivateKey reads the key that bundles are signed with: ECDSA on P-256 or Ed25519, as PEM and not encrypted
// ("openssl genpkey").
func ParsePrivateKey(text []byte) (crypto.Signer, error) {
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, errors.New("the key is not a PEM file")
	}
	if strings.HasPrefix(block.Type, "ENCRYPTED ") {
		return nil, remedy.With(errors.New("encrypted keys, such as those from \"cosign generate-key-pair\", are not supported"),
			remedy.Do("generate a signing key").Run("openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", "bundle.key"))
	}
	if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
		return key, nil
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil && block.Type == "RSA PRIVATE KEY" {
		return nil, errors.New("only ECDSA and Ed25519 keys can sign bundles, got an RSA key")
	}
	if err != nil {
		return nil, remedy.With(errors.New("the file is not a PKCS#8 private key (OpenSSH keys are not supported)"),
			remedy.Do("generate a signing key").Run("openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", "bundle.key"))
	}
	switch key := key.(type) {
	case *ecdsa.PrivateKey:
		return key, nil
	case ed25519.PrivateKey:
		return key, nil
	}
	return nil, errors.New("only ECDSA and Ed25519 keys can sign bundles")
}

// ParsePublicKey reads the key that signatures are checked with, as PEM ("openssl pkey -pubout").
func ParsePublicKey(text []byte) (crypto.PublicKey, error) {
	block, _ := pem.Decode(text)
	if block == nil {
		return nil, errors.New("the key is not a PEM file")
	}
	if strings.HasSuffix(block.Type, "PRIVATE KEY") {
		return nil, remedy.With(errors.New("expected a public key, got a private key"), remedy.Do("extract the public key").Run("openssl", "pkey", "-in", "FILE", "-pubout"))
	}
	return x509.ParsePKIXPublicKey(block.Bytes)
}

func sign(s statement, key crypto.Signer) ([]byte, error) {
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		return nil, err
	}
	hint := sha256.Sum256(public)
	out := signature{MediaType: signatureType, Envelope: envelope{PayloadType: statementType}}
	out.VerificationMaterial.PublicKey.Hint = base64.StdEncoding.EncodeToString(hint[:])
	if out.Envelope.Payload, err = json.Marshal(s); err != nil {
		return nil, err
	}
	text, hash := out.Envelope.signed(), crypto.Hash(0) // Ed25519 takes the text itself
	if _, curve := key.Public().(*ecdsa.PublicKey); curve {
		sum := sha256.Sum256(text)
		text, hash = sum[:], crypto.SHA256
	}
	out.Envelope.Signatures = append(out.Envelope.Signatures, struct {
		Sig []byte `json:"sig"`
	}{})
	if out.Envelope.Signatures[0].Sig, err = key.Sign(rand.Reader, text, hash); err != nil {
		return nil, fmt.Errorf("cannot sign: %w", err)
	}
	return json.Marshal(out)
}

// vouches reports whether a signature is of the key and about the manifest.
func vouches(text []byte, key crypto.PublicKey, manifest digest.Digest) bool {
	var s signature
	var about statement
	if json.Unmarshal(text, &s) != nil || json.Unmarshal(s.Envelope.Payload, &about) != nil || s.Envelope.PayloadType != statementType {
		return false
	}
	signed := false
	for _, one := range s.Envelope.Signatures {
		signed = signed || valid(key, s.Envelope.signed(), one.Sig)
	}
	for _, subject := range about.Subject {
		if signed && subject.Digest["sha256"] == manifest.Encoded() {
			return true
		}
	}
	return false
}

func valid(key crypto.PublicKey, text, sig []byte) bool {
	switch key := key.(type) {
	case *ecdsa.PublicKey:
		sum := sha256.Sum256(text)
		return ecdsa.VerifyASN1(key, sum[:], sig)
	case ed25519.PublicKey:
		return ed25519.Verify(key, text, sig)
	}
	return false
}
