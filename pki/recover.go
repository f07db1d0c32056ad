package pki

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
)

// lostKey is stored in place of a private key that no longer exists.
const lostKey = "lost"

// Lost reports whether the CA is still trusted although its private key no longer exists. It cannot sign, so its
// certificates stay unchanged until a rotation has replaced it.
func (c CA) Lost() bool { return string(c.KeyPEM.Reveal()) == lostKey }

// Salvage is the key material that the hosts of a running cluster hold.
type Salvage struct {
	ClusterUID     string
	Turns          int
	Trusted        map[Authority][]byte // each CA's trusted certificates, as PEM
	Chains         []byte               // see Secrets.Chains; may be empty
	Keys           []Secret             // private keys that may belong to these CAs, as PEM
	ServiceAccount Secret
	Encryption     []EncryptionKey // the first one writes
	Leaves         []SalvagedLeaf
	Outdated       *Secrets // an earlier state of the same cluster; may be nil

	ServiceAccountPublic []byte // the keys that verify tokens, as PEM; only Lacks and Refreshed read them
}

// SalvagedLeaf is a certificate followed by its pre-issued successors, each in the form of Leaf.Bundle.
type SalvagedLeaf struct {
	Host, Name string
	Bundles    []Secret
}

// Recover replaces the keys of new secrets with those of a running cluster. If the key of a CA is lost, the CA that the
// new secrets had is introduced as its successor.
func (s *Secrets) Recover(from Salvage) error {
	account, err := OwnServiceAccount(from.ServiceAccount.Reveal())
	if err != nil {
		return err
	}
	s.Import(Imported{ServiceAccount: account, Encryption: from.Encryption})
	s.uid, s.turns = from.ClusterUID, from.Turns+1
	if old := from.Outdated; old != nil {
		s.etcdToken = old.etcdToken
		s.KeepEncryptionKeys(slices.Concat(old.encryption.dropped, old.Encryption())...) // Older backups need them.
	}
	for name := range from.Trusted {
		if s.authorities[name], err = from.authority(s.Signer(name)); err != nil {
			return fmt.Errorf("cannot recover the %s: %w", name.Title(), err)
		}
	}
	for _, l := range from.Leaves {
		if leaf, ok := l.read(); ok { // Ensure reissues a damaged certificate.
			s.leaves[leafKey{l.Host, l.Name}] = leaf
		}
	}
	return nil
}

// authority returns the trusted generations of a CA. fresh was generated, or comes from the spec.
func (from Salvage) authority(fresh CA) (*generations[CA], error) {
	var all []CA
	for block, rest := pem.Decode(from.Trusted[fresh.Name]); block != nil; block, rest = pem.Decode(rest) {
		ca, err := from.withKey(fresh, pem.EncodeToMemory(block))
		if err != nil {
			return nil, err
		}
		if !slices.ContainsFunc(all, func(seen CA) bool { return seen.cert.Equal(ca.cert) }) {
			all = append(all, ca)
		}
	}
	// A CA that a rotation has begun to replace is not used again, because its key may have leaked.
	if old := from.Outdated; old != nil && len(all) == 1 && old.Signer(fresh.Name).cert.Equal(all[0].cert) {
		all[0] = old.Signer(fresh.Name)
	}
	signer := slices.IndexFunc(all, func(ca CA) bool { return !ca.Lost() })
	switch {
	case len(all) == 0:
		return nil, errors.New("no host has its certificate")
	case signer >= 0:
		return &generations[CA]{current: all[signer], previous: slices.Concat(all[:signer], all[signer+1:])}, nil
	case fresh.Name == ClusterCA:
		return nil, errors.New("its private key is on no control-plane host, and the spec does not name that CA")
	}
	last := len(all) - 1
	return &generations[CA]{previous: all[:last], current: all[last], next: []CA{fresh}}, nil
}

func (from Salvage) withKey(fresh CA, certPEM []byte) (CA, error) {
	if fresh.Is(certPEM) {
		return fresh, nil
	}
	if bytes.HasPrefix(from.Chains, certPEM) && len(bytes.ReplaceAll(from.Trusted[fresh.Name], certPEM, nil)) == 0 {
		certPEM = from.Chains
	}
	for _, key := range from.Keys {
		if ca, err := readCA(fresh.Name, certPEM, key); err == nil && ca.key != nil {
			return ca, nil
		}
	}
	return readCA(fresh.Name, certPEM, NewSecret(lostKey))
}

func (l SalvagedLeaf) read() (Leaf, bool) {
	var all []Leaf
	for _, bundle := range l.Bundles {
		certPEM := onlyCertificates(bundle.Reveal())
		leaf, err := readLeaf(l.Host, l.Name, certPEM, NewSecret(bytes.TrimPrefix(bundle.Reveal(), certPEM)))
		if err != nil {
			break
		}
		all = append(all, leaf)
	}
	if len(all) == 0 {
		return Leaf{}, false
	}
	all[0].next = all[1:]
	return all[0], true
}

// LostAuthorities returns the CAs other than the cluster CA of which a trusted generation is Lost.
func (s *Secrets) LostAuthorities() (out []Material) {
	for _, name := range []Authority{EtcdCA, FrontProxyCA} {
		if slices.ContainsFunc(s.authorities[name].trusted(), CA.Lost) {
			out = append(out, Material(name))
		}
	}
	return out
}

// SignerLost reports whether a CA that signs is Lost. Its certificates cannot be reissued until it is replaced.
func (s *Secrets) SignerLost() bool {
	return slices.ContainsFunc(Authorities(), func(name Authority) bool { return s.Signer(name).Lost() })
}

// issuer returns the CA that signs a new certificate. While the signer is Lost, its successor signs for hosts that join.
func (s *Secrets) issuer(name Authority) CA {
	if g := s.authorities[name]; g.current.Lost() && len(g.next) > 0 {
		return g.next[0]
	}
	return s.Signer(name)
}

// AwaitsTrust reports whether the successor of a Lost CA has signed a certificate. Hosts may not trust it yet.
func (s *Secrets) AwaitsTrust(name Authority, l Leaf) bool {
	return s.Signer(name).Lost() && l.cert.CheckSignatureFrom(s.issuer(name).cert) == nil
}

// RecoverLeaves replaces certificates that await trust with those that a Lost CA has signed for the same host.
func (s *Secrets) RecoverLeaves(from []SalvagedLeaf) {
	for _, l := range from {
		own, issued := s.Leaf(l.Host, l.Name)
		leaf, ok := l.read()
		chain, _ := x509.ParseCertificates(slices.Concat(blocksOf(leaf.CertPEM)...)) // During a rotation, the Lost CA has cross-signed the issuer.
		for _, ca := range Authorities() {
			if issued && ok && s.AwaitsTrust(ca, own) && s.lostSigned(ca, chain) {
				s.leaves[leafKey{l.Host, l.Name}] = leaf
			}
		}
	}
}

// lostSigned reports whether a Lost generation of a CA has signed a certificate of a chain. An interrupted rotation leaves two.
func (s *Secrets) lostSigned(name Authority, chain []*x509.Certificate) bool {
	return slices.ContainsFunc(s.authorities[name].trusted(), func(ca CA) bool { return ca.Lost() && slices.ContainsFunc(chain, ca.signed) })
}

// HostAwaitsTrust reports whether any certificate of a host does; see AwaitsTrust.
func (s *Secrets) HostAwaitsTrust(host string) bool {
	for key, l := range s.leaves {
		if key.host == host && slices.ContainsFunc(Authorities(), func(ca Authority) bool { return s.AwaitsTrust(ca, l) }) {
			return true
		}
	}
	return false
}
